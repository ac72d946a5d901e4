/** The folder in which this package keeps compiled code. typescript.cjs uses this file, so it cannot be TypeScript. */
const { mkdirSync, renameSync, writeFileSync } = require("node:fs");
const { dirname, join } = require("node:path");
const process = require("node:process");

exports.codeCache = join(__dirname, "../../node_modules/.cache");

/**
 * Writes a file that other processes can read at any time. The program also works if it cannot be written.
 *
 * @param {string} file
 * @param {string} text
 */
exports.keep = (file, text) => {
  const unfinished = `${file}.${process.pid}`;
  try {
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(unfinished, text);
    renameSync(unfinished, file);
  } catch (error) {
    // The cache is optional. Another user may have installed the packages, or the disk may be full.
    if (!error.syscall) throw error;
  }
};
