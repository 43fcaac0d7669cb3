/**
 * SecurityService and logins on real brokers, with generated stubs. Logins are optional, so that a call without
 * credentials can create the users.
 */
import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { after, before, test } from "node:test";
import type { QuireError, Reason } from "../../src/base/errors.ts";
import { MockProvider, signingKey } from "../server/security/logins/mock-provider.ts";
import { InProcessCluster } from "../support/in-process-cluster.ts";
import { refusal } from "../support/refusals.ts";
import { type Message, Stubs } from "../support/stubs.ts";
import { until } from "./test-cluster.ts";

const key = await signingKey("key");
let provider: MockProvider;
let cluster: InProcessCluster;
let brokers: Stubs[];
before(async () => {
  provider = await MockProvider.start(key);
  cluster = await InProcessCluster.start({
    flags: [
      "--auth-mode",
      "optional",
      "--auth-allow-plaintext",
      "true",
      "--jwt-issuer",
      provider.issuer,
      "--jwt-audience",
      "quire",
      "--log-level",
      "debug",
    ],
  });
  await cluster.untilComplete();
  brokers = cluster.addresses.map(
    (address) => new Stubs(address, { "grpc.max_reconnect_backoff_ms": 100, "grpc.initial_reconnect_backoff_ms": 100 }),
  );
});
after(async () => {
  for (const stubs of brokers) stubs.close();
  provider.close();
  await cluster[Symbol.asyncDispose]();
});

type Headers = Record<string, string>;
const basic = (text: string): Headers => ({ authorization: `Basic ${Buffer.from(text).toString("base64")}` });
const bearer = (secret: string): Headers => ({ authorization: `Bearer ${secret}` });
const at = (nodeId: number): Stubs => brokers[nodeId - 1] ?? assert.fail();
const ask = (nodeId: number, method: string, request: object, metadata: Headers = {}): Promise<Message> =>
  at(nodeId).ask(`SecurityService.${method}`, request, { metadata, deadlineMs: 60_000 });
const userAt = async (nodeId: number, headers: Headers): Promise<string> =>
  (await ask(nodeId, "GetCaller", {}, headers)).user;
const rule = { principal: "user:alice", deny: false, operation: "read", resource: "topic", name: "orders" };

test("a password and a token that one broker has created work on the next one at once, and their revocation ends streams there", async () => {
  await Promise.all(
    [1, 2, 3].map(async (nodeId) => {
      const [name, next] = [`moving-${nodeId}`, (nodeId % 3) + 1];
      const password = basic(`${name}:hunter2 hunter2`);
      const { user } = await ask(nodeId, "SetUser", {
        name,
        password: "hunter2 hunter2",
        roles: { names: ["b", "a", "b"] },
        mustBeNew: true,
      });
      assert.deepEqual(user, { name, roles: ["a", "b"], hasPassword: true, tokens: [], notes: {} });
      assert.equal(await userAt(next, password), name);
      const { secret, token } = await ask(
        nodeId,
        "CreateToken",
        { description: "mine", lifetimeMs: 3_600_000 },
        password,
      );
      assert.equal(token.expiresMs - token.createdMs, 3_600_000);
      const [ofToken, ofPassword] = [bearer(secret), password].map((headers) =>
        at(next).open("ClusterService.WatchMetadata", {}, headers),
      );
      await Promise.all([ofToken?.next(), ofPassword?.next()]);

      await ask(nodeId, "DeleteToken", { id: token.id }, password);
      await refusal("CREDENTIALS_REFUSED", () => userAt(nodeId, bearer(secret)));
      await ofToken?.endsWith("CREDENTIALS_REFUSED");
      await ask(nodeId, "DeleteUser", { name });
      await ofPassword?.endsWith("CREDENTIALS_REFUSED");
    }),
  );
});

test("a JWT logs in with the keys of its provider", async () => {
  const jwt = await key.sign({
    iss: provider.issuer,
    aud: "quire",
    sub: "Ann",
    groups: ["ops"],
    exp: Date.now() / 1_000 + 3_600,
  });
  const { user, roles, credential } = await ask(2, "GetCaller", {}, bearer(jwt));
  assert.deepEqual([user, roles, credential], ["oidc:Ann", ["oidc:ops"], "jwt"]);
});

test("a user with a MAC address as its name logs in, and has rules and a quota", async () => {
  const name = "00:1A:2B:3C:4D:5E";
  await ask(1, "SetUser", { name, password: "long:enough" });
  await ask(2, "ChangeRules", { add: [{ ...rule, principal: `user:${name}` }] });
  await ask(3, "SetQuota", { quota: { user: name, connections: 9 } });
  const { user, rules } = await ask(2, "GetCaller", {}, basic("00%3A1A%3A2B%3A3C%3A4D%3A5E:long:enough"));
  assert.equal(user, name);
  assert.ok(rules.some(({ principal }: Message) => principal === `user:${name}`));
  await ask(1, "DeleteUser", { name });
});

test("each invalid request is refused with its field, and without its secret", async () => {
  await ask(1, "SetUser", { name: "known" });
  const withRule = (change: object): object => ({ add: [rule, { ...rule, ...change }] });
  const invalid: [string, object, string, Reason?][] = [
    ...["", "(brokers)", "role:b", "oidc:ann", "a".repeat(129)].map((name): [string, object, string, Reason] => [
      "SetUser",
      { name },
      "name",
      "INVALID_NAME",
    ]),
    ["SetUser", { name: "a", password: "hunter2" }, "password"],
    ["SetUser", { name: "a", password: "hunter2 hunter2\n" }, "password"],
    ["SetUser", { name: "a", password: "hunter2".repeat(200) }, "password"],
    ["SetUser", { name: "a", keepOldPasswordMs: 1 }, "keep_old_password_ms"],
    ["SetUser", { name: "a", password: "hunter2 hunter2", keepOldPasswordMs: -1 }, "keep_old_password_ms"],
    ["SetUser", { name: "a", mustBeNew: true, mustExist: true }, "must_exist"],
    ["SetUser", { name: "a", roles: { names: ["oidc:ops"] } }, "roles.names[0]", "INVALID_NAME"],
    ["SetUser", { name: "a", roles: { names: Array(65).fill("r") } }, "roles.names"],
    ["CreateToken", {}, "user"],
    ["CreateToken", { user: "known", lifetimeMs: -1 }, "lifetime_ms"],
    ["CreateToken", { user: "known", description: "d".repeat(201) }, "description"],
    ["DeleteToken", { user: "known", id: "quire_hunter2" }, "id"],
    ...["alice", "user:", "role:*", "user:oidc:*", "group:a"].map((principal): [string, object, string] => [
      "ChangeRules",
      withRule({ principal }),
      "add[1].principal",
    ]),
    ...["", "a*b", "**", "my orders", "a".repeat(250)].map((name): [string, object, string] => [
      "ChangeRules",
      withRule({ name }),
      "add[1].name",
    ]),
    ["ChangeRules", withRule({ resource: "cluster" }), "add[1].name"],
    ["ChangeRules", withRule({ resource: "queue" }), "add[1].resource"],
    ["ChangeRules", withRule({ operation: "READ" }), "add[1].operation"],
    ["ChangeRules", { remove: Array(1_001).fill(rule) }, "remove"],
    ["SetQuota", {}, "quota"],
    ["SetQuota", { quota: { connections: 1 } }, "quota"],
    ["SetQuota", { quota: { user: "a*" } }, "quota.user", "INVALID_NAME"],
    ["SetQuota", { quota: { clientId: "a\n" } }, "quota.client_id"],
    ["SetQuota", { quota: { user: "*", bytesInPerSecond: -1 } }, "quota.bytes_in_per_second"],
    ["ListUsers", { pageSize: 1_001 }, "page_size"],
    ["ListRules", { principal: "alice" }, "principal"],
  ];
  for (const [method, request, field, reason = "INVALID_FIELD"] of invalid) {
    const error = await refusal(reason, () => ask(2, method, request));
    assert.equal(error.details["field"], field, error.message);
    assert.doesNotMatch(error.message, /hunter2/);
  }
  for (const nodeId of [1, 2]) {
    await refusal("USER_ALREADY_EXISTS", () => ask(nodeId, "SetUser", { name: "known", mustBeNew: true }));
    await refusal("USER_NOT_FOUND", () => ask(nodeId, "SetUser", { name: "a", mustExist: true }));
    await refusal("USER_NOT_FOUND", () => ask(nodeId, "DeleteUser", { name: "a" }));
    await refusal("USER_NOT_FOUND", () => ask(nodeId, "CreateToken", { user: "a" }));
    await refusal("TOKEN_NOT_FOUND", () => ask(nodeId, "DeleteToken", { user: "known", id: "0".repeat(16) }));
  }
});

test("lists are sorted and come in pages, through any broker", async () => {
  const all = async (method: string, field: string, request: object = {}): Promise<Message[]> => {
    const items: Message[] = [];
    for (let page = 0, pageToken = ""; page === 0 || pageToken !== ""; page++) {
      const response = await ask((page % 3) + 1, method, { ...request, pageSize: 2, pageToken });
      assert.ok(response[field].length <= 2);
      items.push(...response[field]);
      pageToken = response.nextPageToken;
    }
    return items;
  };
  const longName = `oidc:${"\\".repeat(255)}`;
  const rules = [
    { ...rule, principal: "role:oidc:Dev Team", name: "*" },
    { ...rule, principal: "user:*", resource: "cluster", operation: "describe", name: "" },
    ...["a", "b", "c"].map((letter) => ({ ...rule, principal: `user:${longName}`, name: `${letter.repeat(249)}*` })),
  ];
  assert.deepEqual(await ask(3, "ChangeRules", { add: rules.toReversed(), remove: [rule] }), { added: 5, removed: 0 });
  assert.deepEqual(await all("ListRules", "rules"), rules);
  assert.deepEqual(await all("ListRules", "rules", { principal: `user:${longName}` }), rules.slice(2));

  for (const name of ["list-c", "list-a", "other", "list-b"]) await ask(2, "SetUser", { name });
  assert.deepEqual(
    (await all("ListUsers", "users", { namePrefix: "list-" })).map(({ name }) => name),
    ["list-a", "list-b", "list-c"],
  );
  for (const [user, clientId] of [
    [longName, "*"],
    ["list-a", ""],
    ["", "till 3"],
  ])
    await ask(1, "SetQuota", { quota: { user, clientId, connections: 9 } });
  assert.deepEqual(
    (await all("ListQuotas", "quotas")).map(({ user }) => user),
    ["", "list-a", longName],
  );
});

test("credentials survive a restart and work on a broker without a controller, and no file or log contains a secret", async () => {
  await ask(1, "SetUser", { name: "lasting", password: "hunter2 before" });
  await ask(2, "SetUser", { name: "lasting", password: "hunter2 after", keepOldPasswordMs: 3_600_000 });
  const { secret } = await ask(3, "CreateToken", { user: "lasting" });
  const accessKeys = await Promise.all(
    [1, 2, 3].map((nodeId) => ask(nodeId, "CreateToken", { user: "lasting", accessKey: true })),
  );
  const credentials = [basic("lasting:hunter2 before"), basic("lasting:hunter2 after"), bearer(secret)];
  await cluster.broker(1).stop();
  const firstLog = cluster.logOf(1);
  await cluster.broker(1).start();
  await until("broker 1 has read the metadata", () =>
    userAt(1, bearer(secret)).then(Boolean, (error: QuireError) => {
      assert.notEqual(error.retry, "never", error.message);
      return false;
    }),
  );
  await Promise.all([cluster.broker(2).stop(), cluster.broker(3).stop()]);
  // The others may have handed the metadata log to broker 1, which gives it up without a quorum.
  await until(
    "broker 1 knows no controller",
    async () => !(await at(1).ask("ClusterService.GetMetadata", {})).metadata.controllerNodeId,
  );
  for (const headers of credentials) assert.equal(await userAt(1, headers), "lasting");
  await refusal("NOT_READY", () => userAt(1, basic("lasting:hunter2 newest")));

  await cluster.broker(1).stop();
  const files = fs
    .readdirSync(cluster.folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile());
  const logs = Buffer.from(JSON.stringify([firstLog, ...[1, 2, 3].map((nodeId) => cluster.logOf(nodeId))]));
  const contents = [logs, ...files.map(({ parentPath, name }) => fs.readFileSync(path.join(parentPath, name)))];
  const isWritten = (text: string): boolean => contents.some((bytes) => bytes.includes(text));
  const secrets = [
    "hunter2",
    secret.slice(-64),
    ...credentials.map(({ authorization = "" }) => authorization.slice("Basic ".length)),
  ];
  assert.deepEqual(secrets.filter(isWritten), []);
  const reports = contents.filter((bytes) => bytes === logs || bytes.includes('"event":'));
  assert.ok(
    accessKeys.every((each) => isWritten(each.secret) && !reports.some((bytes) => bytes.includes(each.secret))),
    "only the metadata has access keys",
  );
  assert.ok(
    isWritten("SCRAM-SHA-512$") && isWritten('"login-refused"'),
    "the search covers the metadata and the audit log",
  );
});
