/** Hides the stack files of this checkout, which have its owner's settings. Import this file before any file of the program. */
jest.mock("../../../lib/settings/pulumiFiles", () => ({
  ...jest.requireActual<object>("../../../lib/settings/pulumiFiles"),
  stackFileOf: (stack: string) => `/nonexistent/Pulumi.${stack}.yaml`,
  readStackFile: () => ({}),
}));
