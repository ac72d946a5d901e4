/** Whether the Automation API runs the program in the caller's process. Pulumi's own runner sets this variable. */
export const isInline = () => process.env.PULUMI_NODEJS_MONITOR === undefined;
