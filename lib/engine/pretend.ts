/**
 * Whether the plugins only simulate their resources. Such a dry run produces a complete state within seconds, which
 * `npx scaling-lab review` compares with another version. Its names and ports may be those of a running site.
 */
export const isReviewDryRun = process.env.SCALING_LAB_PRETEND !== undefined;
