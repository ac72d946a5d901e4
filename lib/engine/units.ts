/** Docker's API takes sizes in bytes, and the settings are in MiB. */
export const MEBIBYTE = 1024 * 1024;
