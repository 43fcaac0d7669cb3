import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { InProcessCluster } from "../../../support/in-process-cluster.ts";
import { ReusedQuire } from "../../../support/reused-quire.ts";

const PASSWORD = "correct horse";

test("export and apply on the command line", async (t) => {
  await using cluster = await InProcessCluster.start({
    brokers: 1,
    flags: ["--auth-mode", "optional", "--auth-allow-plaintext", "true"],
  });
  await using reused = new ReusedQuire();
  const folder = mkdtempSync(join(tmpdir(), "quire-test-"));
  t.after(() => rmSync(folder, { recursive: true }));
  const write = (content: string): void => writeFileSync(join(folder, "f"), content);
  const as = (user: string) => ({ QUIRE_USER: user, QUIRE_PASSWORD: PASSWORD });
  const quire = async (line: string, expected: number, variables = {}): Promise<string> => {
    const environment = { QUIRE_BROKERS: cluster.addresses.join(), QUIRE_ALLOW_PLAINTEXT: "true", ...variables };
    const { code, stdout, stderr } = await reused.run(line.split(" "), { folder, environment });
    assert.equal(code, expected, stdout + stderr);
    assert.ok(!(stdout + stderr).includes(PASSWORD));
    return code === 0 || code === 7 ? stdout : stderr;
  };

  await t.test("the manual's file applies once, and drift has its own exit code", async () => {
    write(/```yaml(.*?)```/s.exec(readFileSync("docs/operate/cluster-file.md", "utf8"))?.[1] ?? "");
    assert.match(await quire("apply f", 6, { SHOP_PASSWORD: PASSWORD, QUIRE_ALLOW_PLAINTEXT: "false" }), /unencrypted/);
    await quire("apply f --dry-run", 0, { SHOP_PASSWORD: PASSWORD });
    assert.match(await quire("apply f --check", 7), /^\+ topic orders/);
    assert.match(await quire("apply f", 0, { SHOP_PASSWORD: PASSWORD }), /Made 12 changes/);
    await quire("apply f --check --prune", 0);
    await quire("topic update orders --retention-time 60d", 0);
    assert.match(await quire("apply f --check", 7), /retentionMs: 60d -> 30d/);
    assert.match(await quire("apply f --yes", 2), /f:4: topic orders: .*--allow-loss/);
    assert.equal(JSON.parse(await quire("apply f --allow-loss --json", 0)).applied, true);
  });

  await t.test("an export has only the names and roles of users", async () => {
    await quire("token create", 0, as("shop"));
    const json = await quire("export --json", 0);
    assert.deepEqual(JSON.parse(json).users, [{ name: "shop", roles: ["writers"] }]);
    write(json);
    await quire("apply f --check --prune", 0);
  });

  await t.test("a caller who sees only a part is told, and nobody can prune with its export", async () => {
    const partial = await quire("export", 0, as("shop"));
    assert.match(partial, /^# user shop may not describe topic \*.*\npartial: true/);
    write(partial);
    await quire("apply f --check", 0, as("shop"));
    await quire("apply f --prune", 6, as("shop"));
    assert.match(await quire("apply f --prune", 2), /f:2: --prune needs a complete file/);
    write("topics: [{ name: other }]");
    assert.match(await quire("apply f", 6, as("shop")), /may not see all of topics.*may not create topic other/s);
  });

  await t.test("a caller cannot lock itself out", async () => {
    const rules = 'rules: [{ principal: "role:ops", operation: all, resource: cluster }]';
    writeFileSync(join(folder, "secret"), `\ufeff${PASSWORD}\r\n`);
    write(`users: [{ name: olga, roles: [ops], passwordFile: secret }]\n${rules}`);
    await quire("apply f", 0);
    for (const file of ["rules: []", "users: [{ name: olga, roles: [] }]", rules.replace(" }", ", deny: true }")]) {
      write(file);
      assert.match(await quire("apply f --prune --allow-loss", 2, as("olga")), /lock out user olga/);
    }
    write(`users: []\nquotas: []\n${rules}`);
    assert.match(await quire("apply f --prune", 0, as("olga")), /- user shop.*kept: user olga/s);
    await quire("apply f --prune --check", 0, as("olga"));
  });
});
