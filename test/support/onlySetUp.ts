/** If Jest loads this file first, it runs only the setup and teardown of a test file, and none of its tests. */

// Jest skips the setup of a file without tests.
test("the set-up works", () => undefined);

const ignore = () => undefined;
const ignored = Object.assign(ignore, { each: () => ignore, skip: ignore });
for (const name of ["describe", "it", "test"]) Object.assign(globalThis, { [name]: ignored });
