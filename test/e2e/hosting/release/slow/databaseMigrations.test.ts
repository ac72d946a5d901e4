/** Follows docs/migrations.md with Django and with Alembic. */
import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { scenario } from "../../../../support/jest/scenario";
import { ManualReader } from "../../../../support/manual/manualReader";
import { ExampleSite } from "../../../../support/projects/exampleSite";
import { ROLLBACK, UP } from "../../../../support/projects/releasingTeam";

const START = "npx scaling-lab start";
const page = readFileSync("docs/migrations.md", "utf8");
const [SUMMARY] = /^Done: .*/m.exec(readFileSync("docs/updates.md", "utf8"))!;

describe("Django", () => {
  const site = new ExampleSite("e2e-column");
  afterAll(() => site.removeSite());

  /** Submits the form as a browser does, which returns no `Secure` cookie over HTTP. @returns the status */
  async function upload(): Promise<number> {
    const url = `http://127.0.0.1:${site.ports.httpPort}/`;
    const form = await fetch(url);
    const cookies = form.headers.getSetCookie().filter((line) => !line.includes("Secure"));
    const headers = { cookie: cookies.map((line) => line.split(";")[0]).join("; ") };
    const token = /csrfmiddlewaretoken" value="(\w+)/.exec(await form.text());
    if (!token) return form.status;
    const body = new FormData();
    body.set("csrfmiddlewaretoken", token[1]);
    body.set("file", new Blob(["content"]), "note.txt");
    return (await fetch(url, { method: "POST", headers, body, redirect: "manual" })).status;
  }

  async function uploadDuring(command: string) {
    const uploads: Promise<number>[] = [];
    const running = site.type(command);
    while ((await Promise.race([running, sleep(500)])) === undefined) uploads.push(upload());
    return { output: await running, statuses: new Set(await Promise.all(uploads)) };
  }

  /** Adds the manual's field that has this option to the model, and lets Django write the migration. */
  async function addField(name: string, option: string): Promise<void> {
    const [, field] = new RegExp(`^title = (.*, ${option}\\))`, "m").exec(page)!;
    site.edit("shop/models.py", /$/, `    ${name} = ${field}\n`);
    const options = '--rm --no-deps -T --user "$(id -u)" --volume "$PWD/shop:/app/shop"';
    await site.run(`docker compose run ${options} migrate python3 -B -m django makemigrations`);
  }

  scenario("the example on a laptop", (test) => {
    test.step("the page and its form work without a certificate", async () => {
      await site.prepare("Try it on a laptop");
      site.configure({ nodeCount: 2 });
      expect(await site.type(START)).not.toContain("redirected");
      expect(await upload()).toBe(302);
    });

    test.step("a column with null=True loses no upload, also in a rollback", async () => {
      await addField("title", "null=True");
      const release = await uploadDuring(UP);
      expect(release.statuses).toEqual(new Set([302]));
      expect(release.output).toContain(SUMMARY);
      expect(await site.type("npx scaling-lab logs migrate")).toContain("upload_title... OK");
      expect((await uploadDuring(ROLLBACK)).statuses).toEqual(new Set([302]));
    });

    test.step("a column with only a default breaks the previous version", async () => {
      await addField("author", 'default=""');
      await site.type("npx pulumi config rm rollback", UP);
      expect(await upload()).toBe(302);
      await site.type(ROLLBACK);
      expect(await upload()).toBe(500);
    });
  });
});

const FLASK_FILES = {
  Dockerfile: `FROM debian:trixie-slim
RUN apt-get update && apt-get install -y --no-install-recommends gunicorn python3-flask-migrate
WORKDIR /app
COPY app.py .
RUN flask db init
COPY versions migrations/versions
`,
  "app.py": `import flask, flask_migrate, flask_sqlalchemy, glob
app = flask.Flask(__name__)
app.config["SQLALCHEMY_DATABASE_URI"] = "sqlite:////data/db"
db = flask_sqlalchemy.SQLAlchemy(app)
flask_migrate.Migrate(app, db)

@app.get("/")
def home():
    schema = db.session.scalar(db.text("select version_num from alembic_version"))
    return f"code {len(glob.glob('migrations/versions/*.py'))}, schema {schema}"
`,
  "versions/first.py": 'revision, down_revision = "first", None\ndef upgrade(): pass\n',
  "compose.override.yaml": `services:
  web: { ports: ["127.0.0.1:\${WEB_PORT}:8000"], volumes: [data:/data] }
  migrate: { volumes: [data:/data] }
volumes: { data: }
`,
};

describe("Flask", () => {
  const site = new ManualReader("e2e-alembic");
  afterAll(() => site.removeSite());

  test("Alembic in a job allows a rollback, but not the removal of a revision", async () => {
    const [, compose] = /^```yaml\n([^`]*flask db upgrade[^`]*)/m.exec(page)!;
    await site.create();
    site.write({ ...FLASK_FILES, "compose.yaml": compose });
    await site.install();
    await site.init();
    await site.type(START);

    const revision = 'revision, down_revision = "second", "first"\ndef upgrade(): pass\n';
    site.write({ "versions/second.py": revision });
    await site.type(UP);
    expect(await site.readPage()).toBe("code 2, schema second");
    await site.type(ROLLBACK);
    expect(await site.readPage()).toBe("code 1, schema second");

    await site.type("rm ../versions/second.py", "npx pulumi config rm rollback");
    expect(await site.fail(UP)).toContain("Can't locate revision");
    expect(await site.readPage()).toBe("code 1, schema second");
  });
});
