/**
 * Whether the plugins only simulate their resources. Such a dry run produces a complete state within seconds, which
 * `npx scaling-lab review` compares with another version. A running site may have the same names and ports.
 */
export const isReviewDryRun = process.env.SCALING_LAB_PRETEND !== undefined;
