/** The line with which a deleted resource names the volumes that it leaves. `clean` hides it if it removes them next. */

const PREFIX = "kept ";

/** @param what has to include the names of the volumes */
export const formatKept = (what: string) => PREFIX + what;

export const isKeptLine = (line: string) => line.startsWith(PREFIX);
