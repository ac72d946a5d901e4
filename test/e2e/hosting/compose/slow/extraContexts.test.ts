/** The files of `additional_contexts` that cause a build are those that BuildKit uses. */
import { execFileSync } from "node:child_process";
import { requireFromMachine } from "../../../../support/jest/needs";
import { UP } from "../../../../support/projects/releasingTeam";
import { SmallServices, WEB } from "../../../../support/projects/smallServices";

const engineVersion = execFileSync("docker", ["version", "--format={{.Server.Version}}"]);

if (requireFromMachine("additional-contexts", parseInt(String(engineVersion)) >= 23)) {
  const site = new SmallServices("e2e-extra-contexts");
  afterAll(() => site.removeSite());

  test("an edit in an additional context is deployed, although the Dockerfile has an allow-list", async () => {
    const build = { context: "app", additional_contexts: { library: "library" } };
    await site.prepare(
      { web: { ...WEB, build } },
      {
        "app/Dockerfile": `FROM debian:trixie-slim
RUN apt-get update && apt-get install -y --no-install-recommends python3
WORKDIR /srv
COPY . .
COPY --from=library . .
CMD ["python3", "-u", "server.py"]
`,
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
}
