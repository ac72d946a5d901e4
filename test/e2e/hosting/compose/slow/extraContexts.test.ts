/** The files of `additional_contexts` that cause a build are those that BuildKit uses. */
import { execFileSync } from "node:child_process";
import { requireFromMachine } from "../../../../support/jest/needs";
import { UP } from "../../../../support/projects/releasingTeam";
import { SmallServices, WEB } from "../../../../support/projects/smallServices";

const dockerfileWith = (line: string) => `FROM debian:trixie-slim
RUN apt-get update && apt-get install -y --no-install-recommends python3
WORKDIR /srv
COPY . .
${line}
CMD ["python3", "-u", "server.py"]
`;

const engineVersion = execFileSync("docker", ["version", "--format={{.Server.Version}}"]);

if (requireFromMachine("additional-contexts", parseInt(String(engineVersion)) >= 23)) {
  let site: SmallServices;
  beforeEach(() => {
    site = new SmallServices("e2e-extra-contexts");
  });
  afterEach(() => site.removeSite());

  test("an edit in an additional context is deployed, although the Dockerfile has an allow-list", async () => {
    const build = { context: "app", additional_contexts: { library: "library" } };
    await site.prepare(
      { web: { ...WEB, build } },
      {
        "app/Dockerfile": dockerfileWith("COPY --from=library . ."),
        "app/Dockerfile.dockerignore": "*\n!server.py\n",
        "library/.dockerignore": "notes.md\n",
        "library/notes.md": "first",
        "library/version": "first",
      },
    );
    site.configure({ compareSeconds: 0 });
    await site.type(UP);
    expect(await site.type("docker exec shop-s1 ls")).toBe("server.py\nversion\n");

    site.write({ "library/notes.md": "second" });
    await site.type("npx pulumi preview --expect-no-changes");

    site.write({ "library/version": "second" });
    expect(await site.type("npx pulumi up --yes")).toContain("Changed: ../library/version.");
    expect(await site.readPage()).toBe("second");
  });

  test("commands and commits cause no build if an additional context contains the project", async () => {
    const build = { context: "app", additional_contexts: { root: "." } };
    await site.prepare(
      { web: { ...WEB, build } },
      {
        "app/Dockerfile": dockerfileWith("COPY --from=root shared.txt ."),
        "app/Dockerfile.dockerignore": "infra\n.git\n",
        "shared.txt": "first",
      },
    );
    await site.type(UP);
    await site.commit();
    await site.type("npx pulumi preview --expect-no-changes");

    site.configure({ nodeCount: 2 });
    expect(await site.type("npx pulumi preview")).toMatch(
      /Adds s2\..*\n *Changed: nodeCount 1 → 2\.\n/,
    );
  });
}
