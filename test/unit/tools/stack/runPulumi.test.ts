/** The error of a failed build. The messages have the form in which the official Docker provider sends them. */
import { spawnAsync } from "../../../../lib/engine/spawnAsync";
import { runPulumi } from "../../../../tools/stack/runPulumi";

jest.mock("../../../../lib/engine/spawnAsync", () => ({
  ...jest.requireActual<object>("../../../../lib/engine/spawnAsync"),
  spawnAsync: jest.fn(),
}));

const REASON = "executor failed running [/bin/sh -c build $TOKEN]: exit code: 2";
const ERROR = `error reading build output: ${REASON}`;
const STEP = "digest: sha256:89a5\n[3/3] RUN build the-secret-token";

const urnOf = (image: string) =>
  `urn:pulumi:dev::lab::lab:index:LabImages$docker:index/image:Image::${image}`;

const status = (text: string, image = "webapp") => ({
  urn: urnOf(image),
  severity: "info",
  ephemeral: true,
  message: `${text}\n`,
});

/** @returns the lines of the error that a command gets */
async function failAfter(statuses: object[], error = ERROR): Promise<string[]> {
  const failure = { urn: urnOf("webapp"), severity: "error", message: `${error}\n` };
  jest.mocked(spawnAsync).mockImplementation(async (_command, options) => {
    for (const diagnosticEvent of [...statuses, failure]) {
      options!.onOutputLine!(JSON.stringify({ diagnosticEvent }));
    }
    throw new Error("pulumi exited with 1");
  });
  const text = await runPulumi(["up"], { onEvent: jest.fn() }).catch(
    ({ message }: Error) => message,
  );
  return text.split("\n");
}

test("has the output of that image, without colours and the names of the steps", async () => {
  const statuses = [
    status(`digest: sha256:e2eb\n[2/3] COPY build /\n${STEP}`),
    status("\u001b[31merror: Cannot find name totl.\u001b[0m"),
    status("Setting up haproxy", "ha"),
    status("Found 1 error."),
    status(`${STEP}\nerror: ${REASON}`),
  ];
  expect(await failAfter(statuses)).toEqual([
    "build of image webapp failed. Its last lines:",
    "  error: Cannot find name totl.",
    "  Found 1 error.",
    ERROR,
  ]);
});

test("has only the last 20 lines", async () => {
  const lines = Array.from({ length: 500 }, (_, i) => `line ${i}`);
  const shown = await failAfter(lines.map((line) => status(line)));
  expect(shown.slice(1, -1).map((line) => line.trim())).toEqual(lines.slice(-20));
});

test("is unchanged with the fallback provider, which adds the lines itself", async () => {
  const lines = ["build of lab-webapp:dev failed:", "Found 1 error."];
  expect(await failAfter([status("[3/3] RUN build")], lines.join("\n"))).toEqual(lines);
});
