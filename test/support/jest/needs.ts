/** What some tests need beyond `npm run setup`. A test that cannot run fails, unless `MAY_SKIP` names what it lacks. */
export const NEEDS = {
  "additional-contexts": "a Docker engine that builds with additional_contexts",
  ipv6: "the IPv6 address ::1",
  "local-engine": "a Docker engine on this machine, not in a virtual machine",
  "official-provider": "Pulumi's official Docker provider, which `npm run setup` downloads",
  "pre-start": "a Docker Compose that supports pre_start",
  traefik: "micromamba, which installs Traefik",
};

/**
 * Declares a failing test if this machine lacks something. Call it outside of tests.
 *
 * @returns `isMet`, so that the caller can leave out its tests
 */
export function requireFromMachine(need: keyof typeof NEEDS, isMet: boolean): boolean {
  if (isMet) return true;
  if ((process.env.MAY_SKIP ?? "").split(",").includes(need)) {
    // counts.mjs prints this title at the end of the run.
    test.todo(`the tests that need ${NEEDS[need]}`);
  } else {
    test(`this machine has ${NEEDS[need]}`, () => {
      throw new Error(`Some tests need ${NEEDS[need]}. To skip them, set MAY_SKIP=${need}`);
    });
  }
  return false;
}
