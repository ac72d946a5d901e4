import { compare } from "bcryptjs";
import { hashPassword } from "../../../../lib/haproxy/statsPassword";

test("a password's hash is stable across updates, and differs between labs", async () => {
  const hash = await hashPassword("correct horse", "key");
  expect(hash).toMatch(/^\$2b\$06\$.{53}$/);
  expect(await compare("correct horse", hash)).toBe(true);
  expect(await hashPassword("correct horse", "key")).toBe(hash);
  expect(await hashPassword("correct horse", "other")).not.toBe(hash);
});
