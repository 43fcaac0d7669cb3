/** The commands for logins, users, tokens, rules and quotas, at a real broker that requires TLS and logins. */
import assert from "node:assert/strict";
import { readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { after, describe, test } from "node:test";
import { ReusedQuire, type ReusedQuireOptions } from "../support/reused-quire.ts";
import type { QuireResult } from "../support/run-quire.ts";
import { startSecureBroker } from "./secure-broker.ts";

const { cluster, certificates, admin, stop } = await startSecureBroker();
const commands = new ReusedQuire();
after(() => Promise.all([stop(), commands.close()]));
const [address = ""] = cluster.addresses;
const { certFile, keyFile } = certificates.user("admin");
const environment = {
  QUIRE_BROKERS: address,
  QUIRE_CA_FILE: certificates.caFile,
  QUIRE_CERT_FILE: certFile,
  QUIRE_KEY_FILE: keyFile,
};

/** Runs a command, by default as the administrator, and checks its exit code. */
async function quire(line: string, options: ReusedQuireOptions = {}, code = 0): Promise<QuireResult> {
  const result = await commands.run(line.split(" "), { environment, ...options });
  assert.equal(result.code, code, `${line}: ${result.stderr}`);
  return result;
}
const json = async (line: string, options?: ReusedQuireOptions): Promise<unknown> =>
  JSON.parse((await quire(`${line} --json`, options)).stdout);

describe("the commands for access", () => {
  test("login stores a token that later commands use, and logout revokes it", async () => {
    const own = { environment: { XDG_CONFIG_HOME: cluster.folder } };
    const path = join(cluster.folder, "quire", "profiles", "default.yaml");
    const login = `login ann --brokers ${address} --ca-file ${certificates.caFile}`;
    await quire("user create ann --role shop", { input: "\uFEFFthe password\r\n" });
    await admin.topic("orders").create();
    assert.match(
      (await quire(`login ann --brokers ${address}`, { ...own, input: "the password" }, 6)).stderr,
      /unknown authority; set --ca-file/,
    );
    await quire(login, { ...own, input: "another password" }, 6);
    assert.equal((await quire(`${login} --profile default`, { ...own, input: "the password\n" })).stderr, "");
    await quire("login", { ...own, input: "the password\n" });
    const tokens = async (): Promise<number | undefined> =>
      (await admin.security.users({ prefix: "ann" }))[0]?.tokens.length;
    assert.equal(await tokens(), 1, "the second login has revoked the first token");
    assert.equal(statSync(path).mode & 0o777, 0o600);
    assert.doesNotMatch(readFileSync(path, "utf8"), /the password/);

    await quire("produce orders", { ...own, input: "1\n" }, 6);
    await quire("rule allow role:shop write --topic ord*");
    await quire("produce orders", { ...own, input: "1\n" });
    assert.match(
      (await quire("whoami", own)).stdout,
      /^User +ann, by token\n[\s\S]*\nrole:shop +allow +write +topic +ord\*\n$/,
    );
    assert.match(
      (await quire(`whoami --brokers ${address.replace("127.0.0.1", "localhost")}`, own, 6)).stderr,
      /profile default was not used/,
    );

    await quire("logout", own);
    assert.equal(await tokens(), 0);
    assert.match((await quire("cluster status --wait", own, 6)).stderr, /quire login/);
  });

  test("a login with a password leaves a profile with a certificate as it is", async () => {
    const path = join(cluster.folder, "admin.yaml");
    await quire(`login --profile ${path}`);
    const before = readFileSync(path, "utf8");
    const { stderr } = await quire("login ann", { environment: { QUIRE_PROFILE: path }, input: "the password\n" }, 2);
    assert.match(stderr, /logs in with a certificate; .* --profile/);
    assert.equal(readFileSync(path, "utf8"), before);
  });

  test("tokens, rules, quotas and users are changed and listed", async () => {
    await admin.security.createUser("bot", { password: "the password" });
    assert.deepEqual(await json("user update bot --no-password --role a --role b"), {
      name: "bot",
      roles: ["a", "b"],
      hasPassword: false,
      tokens: [],
    });
    const secret = (await quire("token create --user bot --lifetime 1h")).stdout.trim();
    const [{ id }] = (await json("token list", { environment: { ...environment, QUIRE_TOKEN: secret } })) as [
      { id: string },
    ];
    assert.match((await quire("token create --user ", {}, 2)).stderr, /--user is empty/);
    await quire(`token delete ${id}`);
    await quire(`token delete ${id}`, {}, 4);
    await quire(`token delete ${(await admin.security.createToken({ user: "bot" })).id} --user bot`);

    assert.match((await quire("rule allow bo read --topic t")).stderr, /There is no user bo yet/);
    assert.equal((await quire("rule deny bot read --topic t --group g")).stderr, "");
    await quire("rule remove bot read --topic t", {}, 4);
    await quire("rule remove bot read --topic t --deny");
    assert.deepEqual(await json("rule list bot"), [
      { principal: "user:bot", deny: true, operation: "read", resource: "group", name: "g" },
    ]);

    await quire("quota set --user bot --bytes-in 10MiB --connections 8");
    assert.match((await quire("quota list")).stdout, /\nbot +– +10 MiB( +–){4} +8\n$/);
    await quire("quota delete --user bot");
    assert.deepEqual(await admin.security.quotas(), []);
    await quire("user delete bot");
    assert.deepEqual(await json("user list --prefix bot"), []);
  });

  test("a suggested command quotes the name of its user", async () => {
    const missing = await quire("rule allow 0A:1B;x read --topic t");
    assert.match(missing.stderr, /There is no user 0A:1B;x yet.* quire user create '0A:1B;x'\n/);
    assert.equal((await quire("rule allow oidc:ann read --topic t")).stderr, "");
    await admin.security.createUser("$HOME");
    assert.match((await quire("token list --user $HOME")).stdout, /quire token create --user '\$HOME'\n/);
  });

  test("an access key is shown once, listed and revoked", async () => {
    await admin.security.createUser("rocket");
    const [, id, secret = ""] =
      /^(\w{16}) (\w{64})\n$/.exec((await quire("token create --user rocket --access-key")).stdout) ?? assert.fail();
    assert.match((await quire("token list --user rocket")).stdout, new RegExp(`${id} +access key`));
    assert.ok(!JSON.stringify([await json("token list"), await json("user list")]).includes(secret));
    await quire(`token delete ${id}`);
    assert.deepEqual(await json("token list --user rocket"), []);
  });

  test("the workers of a benchmark log in like the command", async () => {
    const { totals, options } = (await json(
      "bench end-to-end --partitions 1 --rate 100 --duration 200ms --warm-up 0ms --tls",
    )) as Record<string, object>;
    assert.equal(Reflect.get(totals ?? {}, "missing"), 0);
    assert.ok(!("tls" in (options ?? {})));
  });
});
