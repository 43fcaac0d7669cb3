import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { type ConfirmChannel, connect } from "amqplib";
import { freePorts } from "../../../../../src/tools/local-cluster/free-ports.ts";
import { sharedCluster } from "../../support/amqp-cluster.ts";
import { callApi } from "./call-api.ts";

const [port = 0] = await freePorts(1);
const FLAGS: Readonly<Record<number, string[]>> = {
  1: ["--amqp-management-listen", `127.0.0.1:${port}`],
  2: ["--amqp-passive-declare-needs", "describe"],
};
const cluster = sharedCluster({
  flags: ["--auth-mode", "optional", "--auth-allow-plaintext", "true", "--auth-administrators", "root"],
  flagsOf: (nodeId) => FLAGS[nodeId] ?? [],
});
const api = (line: string, body?: object) => callApi({ port }, line, body);

/** Returns a function that runs an action on a new channel, and returns 200 or the code that closed the channel. */
async function logIn(t: TestContext, user: string, nodeId = 1) {
  const connection = await connect(`amqp://${user}:long-secret@${cluster().address(nodeId)}`, { noDelay: true });
  t.after(() => connection.close().catch(() => {}));
  connection.on("error", () => {});
  return async (action: (channel: ConfirmChannel) => Promise<unknown>): Promise<number> => {
    const channel = await connection.createConfirmChannel();
    let code = 200;
    channel.on("error", (error: Error & { code?: number }) => (code = error.code ?? 0));
    await action(channel).catch(() => {});
    return code;
  };
}

async function importPublisher(user: string, tags: readonly string[] = []): Promise<void> {
  const { status } = await api("POST definitions", {
    users: [{ name: user, password: "long-secret", tags }],
    permissions: [{ user, vhost: "/", write: "^amq\\.default$" }],
    queues: ["open", "hidden"].map((name) => ({ vhost: "/", name })),
  });
  assert.equal(status, 204);
}

async function deny(
  user: string,
  rule: { operation: "describe" | "write" | "impersonate"; resource: "queue" | "exchange" | "vhost"; name: string },
) {
  const quire = await cluster().brokers.connect();
  await quire.security.changeRules({ add: [{ principal: `user:${user}`, deny: true, ...rule }] });
}

test("a passive declaration needs no rule, unless a denial or the setting says otherwise", async (t) => {
  await importPublisher("checker");
  await deny("checker", { operation: "describe", resource: "queue", name: "/:hidden" });
  await deny("checker", { operation: "describe", resource: "exchange", name: "/:amq.fanout" });
  const answers = async (nodeId: number) => {
    const run = await logIn(t, "checker", nodeId);
    return await Promise.all([
      ...["open", "absent", "hidden"].map((name) => run((channel) => channel.checkQueue(name))),
      ...["amq.topic", "amq.fanout"].map((name) => run((channel) => channel.checkExchange(name))),
    ]);
  };
  assert.deepEqual(await answers(1), [200, 404, 403, 200, 403]);
  assert.deepEqual(await answers(2), [403, 403, 403, 403, 403]);
});

test("only an impersonator may name another user in user-id, and a denial wins", async (t) => {
  await importPublisher("relay", ["impersonator"]);
  await importPublisher("boss", ["administrator"]);
  const publish = async (user: string, nodeId = 1) =>
    await (await logIn(t, user, nodeId))((channel) => {
      channel.sendToQueue("open", Buffer.alloc(1), { userId: "other" });
      return channel.waitForConfirms();
    });
  assert.deepEqual([await publish("relay"), await publish("boss")], [200, 406]);
  const { security } = await cluster().brokers.connect();
  const released = { principal: "user:boss", deny: false, resource: "vhost", name: "/" } as const;
  await security.changeRules({ add: (["write", "all"] as const).map((operation) => ({ ...released, operation })) });
  assert.equal(await publish("boss", 2), 406, "the rules of earlier releases gain no power");
  assert.equal((await api("PUT users/boss", { tags: "impersonator" })).status, 204);
  assert.equal(await publish("boss", 2), 200);
  await assert.rejects(
    security.changeRules({ add: [{ ...released, operation: "impersonate", resource: "topic", name: "a" }] }),
    { reason: "INVALID_FIELD" },
  );
  await deny("relay", { operation: "impersonate", resource: "vhost", name: "*" });
  assert.equal(await publish("relay"), 406);
});

const status = async (line: string, body?: object): Promise<number> => (await api(line, body)).status;
const read = async (path: string) => (await api(`GET ${path}`)).json;

test("Terraform reads the tags and expressions that it has set, and a change replaces the rules", async (t) => {
  const [user, path] = ["app", "permissions/%2F/app"];
  // rabbit-hole sends the tags as one text, and an empty name.
  const settings = { name: "", password: "long-secret", tags: "policymaker,own,impersonator" };
  const created = await api("PUT users/app", settings);
  assert.deepEqual([created.status, created.json.warnings.length, await status(`GET ${path}`)], [201, 2, 404]);
  const wide = { configure: "^.*$", write: "^$", read: "^core(\\..+)?$" };
  assert.equal(await status(`PUT ${path}`, wide), 201);
  assert.deepEqual(await read("users/app/permissions"), [{ user, vhost: "/", ...wide }]);
  assert.deepEqual((await read("users/app")).tags, ["policymaker", "own", "impersonator"]);
  const run = await logIn(t, user);
  const declare = (name: string) => run((channel) => channel.assertExchange(name, "fanout"));
  assert.equal(await declare("any"), 200);

  const narrow = { configure: "^app\\.", write: "", read: "" };
  assert.deepEqual(
    [await status(`PUT ${path}`, narrow), await status("PUT users/app", { ...settings, tags: "" })],
    [204, 204],
  );
  assert.deepEqual([await read(path), (await read("users/app")).tags], [{ user, vhost: "/", ...narrow }, []]);
  // The same password was set again, so the connection is still open.
  assert.deepEqual([await declare("other"), await declare("app.a")], [403, 200]);
  const { security } = await cluster().brokers.connect();
  const ruleNames = async () => new Set((await security.rules({ principal: "user:app" })).map(({ name }) => name));
  assert.deepEqual(await ruleNames(), new Set(["/", "/:app.*"]));

  assert.deepEqual(
    [await status(`DELETE ${path}`), await status(`DELETE ${path}`), await ruleNames()],
    [204, 404, new Set()],
  );
  assert.deepEqual([await status("DELETE users/app"), await status("GET users/app")], [204, 404]);
});

test("rules from elsewhere show as a difference, and an operator's denial survives a change", async () => {
  await importPublisher("drifter", ["impersonator"]);
  const path = "permissions/%2F/drifter";
  const given = await read(path);
  assert.equal(given.write, "^amq\\.default$");
  const { security } = await cluster().brokers.connect();
  const principal = "user:drifter";
  await security.changeRules({
    add: [{ principal, deny: false, operation: "read", resource: "queue", name: "/:a.*" }],
    remove: [{ principal, deny: false, operation: "impersonate", resource: "vhost", name: "/" }],
  });
  await deny("drifter", { operation: "write", resource: "queue", name: "/:hidden" });
  assert.deepEqual([(await read(path)).read, (await read("users/drifter")).tags], ["^(a\\..*)$", []]);
  assert.deepEqual([await status(`PUT ${path}`, given), await read(path)], [204, given]);
  assert.equal((await security.rules({ principal })).filter((rule) => rule.deny).length, 1);
});

test("a change removes only the denials that an expression has added", async () => {
  const { security } = await cluster().brokers.connect();
  const denials = async (user: string) =>
    (await security.rules({ principal: `user:${user}` })).filter((rule) => rule.deny).map((rule) => rule.resource);
  const put = (user: string, write: string) =>
    status(`PUT permissions/%2F/${user}`, { configure: "", write, read: "" });
  await importPublisher("fenced");
  await deny("fenced", { operation: "write", resource: "exchange", name: "/:pay" });
  for (const write of ["^pay.+", "^pay.+", ".*"]) assert.equal(await put("fenced", write), 204);
  assert.deepEqual(await denials("fenced"), ["exchange"]);

  await api("POST definitions", {
    users: [{ name: "keyed", password: "long-secret" }],
    permissions: [{ user: "keyed", vhost: "/", write: "^pay.+" }],
    topic_permissions: [{ user: "keyed", vhost: "/", exchange: "pay", write: "^eu", read: ".*" }],
  });
  assert.deepEqual([await put("keyed", ".*"), await denials("keyed")], [204, ["exchange"]]);
});

test("a tag whose rule was removed does not return with a new permission", async () => {
  await importPublisher("former", ["impersonator"]);
  const { security } = await cluster().brokers.connect();
  await security.changeRules({
    remove: [{ principal: "user:former", deny: false, operation: "impersonate", resource: "vhost", name: "/" }],
  });
  assert.equal(await status("DELETE permissions/%2F/former"), 204);
  assert.equal(await status("PUT permissions/%2F/former", { configure: "", write: ".*", read: "" }), 201);
  assert.deepEqual((await read("users/former")).tags, []);
});

test("setting a user keeps its rule for all virtual hosts", async () => {
  const { security } = await cluster().brokers.connect();
  const principal = "user:roamer";
  await security.changeRules({
    add: [{ principal, deny: false, operation: "impersonate", resource: "vhost", name: "*" }],
  });
  assert.equal(await status("PUT users/roamer", { tags: "" }), 201);
  assert.equal((await security.rules({ principal })).length, 1);
});

test("what Quire cannot enforce is refused, and changes nothing", async () => {
  await importPublisher("steady");
  const before = [await read("users"), await read("permissions")];
  const refused: readonly (readonly [string, object])[] = [
    ["permissions/%2F/steady", { configure: ".*", write: "orders$", read: ".*" }],
    ["permissions/%2F/steady", { configure: ".*" }],
    ["topic-permissions/%2F/steady", { exchange: "amq.topic", write: "^eu", read: ".*" }],
    ["topic-permissions/%2F/steady", { exchange: "amq.topic", write: ".+", read: ".*" }],
    ["operator-policies/%2F/cap", { pattern: "", definition: { "max-length": 1 } }],
    ["users/root", { password: "long-secret" }],
    ["users/guest", { password: "long-secret" }],
    ["users/steady", { password: "line\n", tags: "administrator" }],
    ["users/steady", { password_hash: "bm8=", tags: "administrator" }],
    ["vhost-limits/%2F/max-channels", { value: 5 }],
    ["user-limits/steady/max-connections", { value: 0.5 }],
  ];
  for (const [path, body] of refused) assert.equal(await status(`PUT ${path}`, body), 400, path);
  assert.deepEqual([await read("users"), await read("permissions")], before);
  assert.deepEqual([await read("vhost-limits/%2F"), await status("DELETE vhost-limits/%2F/max-queues")], [[], 204]);
});

const rulesOf = async (user: string): Promise<string[]> =>
  (await (await cluster().brokers.connect()).security.rules({ principal: `user:${user}` }))
    .map(({ deny, operation, resource, name }) => `${deny ? "deny " : ""}${operation} ${resource} ${name}`)
    .sort();

test("whoami has the tags of the user", async () => {
  for (const tags of [[], ["impersonator"], ["monitoring"], ["administrator"]]) {
    await api("PUT users/who:ami", { password: "long enough", tags });
    const { json } = await callApi({ port, auth: "who%3Aami:long enough" }, "GET whoami");
    assert.deepEqual(json, { name: "who:ami", tags: tags.length > 0 ? tags : ["management"] });
  }
  await api("DELETE users/who:ami");
});

test("a prefix without its anchor is narrowed with a warning, and read back as it was set", async () => {
  assert.equal((await api("PUT users/loose", { password: "foobar" })).json.warnings.length, 1);
  assert.equal((await callApi({ port, auth: "loose:foobar" }, "GET whoami")).json.name, "loose");
  const given = { configure: "", write: "", read: "orders.*" };
  assert.match((await api("PUT permissions/%2F/loose", given)).json.warnings[0], /narrowed to orders\*/);
  assert.deepEqual(await read("permissions/%2F/loose"), { user: "loose", vhost: "/", ...given });
  assert.deepEqual(await rulesOf("loose"), ["describe vhost /", "read exchange /:orders*", "read queue /:orders*"]);
});

test("simultaneous changes of one permission leave the rules of one of them", async () => {
  await api("PUT users/raced", {});
  const path = "permissions/%2F/raced";
  const put = (name: string) => status(`PUT ${path}`, { configure: "", write: "", read: `^${name}$` });
  assert.ok((await Promise.all(["a", "b", "c", "d"].map(put))).every((code) => code < 300));
  const name = (await read(path)).read.slice(1, -1);
  assert.deepEqual(await rulesOf("raced"), ["describe vhost /", `read exchange /:${name}`, `read queue /:${name}`]);
});

test("a topic permission denies its exchange for as long as it exists, also if an expression shares the denial", async () => {
  await api("PUT users/muted", {});
  const [path, topic] = ["topic-permissions/%2F/muted", { exchange: "pay", write: "^$", read: ".*" }];
  const put = (write: string) => status("PUT permissions/%2F/muted", { configure: "", write, read: "" });
  const denials = async () => (await rulesOf("muted")).filter((rule) => rule.startsWith("deny"));
  assert.deepEqual([await put("^pay.+"), await status(`PUT ${path}`, topic), await put(".*")], [201, 201, 204]);
  assert.deepEqual(await read(path), [{ user: "muted", vhost: "/", ...topic }]);
  assert.deepEqual(await denials(), ["deny write exchange /:pay"]);
  assert.deepEqual([await status(`DELETE ${path}`), await status(`GET ${path}`), await denials()], [204, 404, []]);
});

test("the permissions in a virtual host end with it, and the rules of an operator stay", async () => {
  const [vhost, user] = ["brief", "lodger"];
  await api("POST definitions", {
    vhosts: [{ name: vhost }],
    users: [
      { name: user, tags: ["management"] },
      { name: "owner", password: "long-secret" },
    ],
    permissions: [{ vhost, user, read: "^a.+", write: "\\d" }],
    topic_permissions: [{ vhost, user, exchange: "amq.topic" }],
  });
  const { security } = await cluster().brokers.connect();
  await security.changeRules({
    add: [{ principal: "user:owner", deny: false, operation: "all", resource: "vhost", name: vhost }],
  });
  assert.equal((await callApi({ port, auth: "owner:long-secret" }, `DELETE vhosts/${vhost}`)).status, 204);
  assert.deepEqual([await rulesOf(user), await rulesOf("owner")], [[], ["all vhost brief"]]);
  assert.deepEqual(
    [await read("users/lodger/topic-permissions"), (await read("users/lodger")).tags],
    [[], ["management"]],
  );
});

test("a user who has deleted its virtual host may create it again", async () => {
  const [vhost, user] = ["build", "ci"];
  await api("POST definitions", {
    vhosts: [{ name: vhost }],
    users: [{ name: user, password: "long-secret", tags: ["impersonator"] }],
    permissions: [{ vhost, user, read: ".*" }],
  });
  const { security } = await cluster().brokers.connect();
  await security.changeRules({
    add: [{ principal: "user:ci", deny: false, operation: "all", resource: "vhost", name: vhost }],
  });
  const own = async (method: string) =>
    (await callApi({ port, auth: "ci:long-secret" }, `${method} vhosts/${vhost}`)).status;
  assert.deepEqual([await own("DELETE"), await rulesOf(user), await own("PUT")], [204, ["all vhost build"], 201]);
});

test("a repeated import adds no denial to a topic permission that was repaired", async () => {
  const access = { user: "repaired", vhost: "/" };
  const definitions = {
    users: [{ name: access.user }],
    permissions: [{ ...access, write: ".*" }],
    topic_permissions: [{ ...access, exchange: "pay", write: "^eu", read: ".*" }],
  };
  await api("POST definitions", definitions);
  await api("PUT topic-permissions/%2F/repaired", { exchange: "pay", write: ".*", read: ".*" });
  await api("POST definitions", definitions);
  assert.deepEqual(await rulesOf(access.user), ["describe vhost /", "write exchange /:*", "write queue /:*"]);
});

test("the denials of several imports stay with their prefixes, and end with the permission", async () => {
  const access = { user: "layered", vhost: "/" };
  for (const write of ["^a.+", "^b.+", "^c.+"])
    await api("POST definitions", {
      users: [{ name: access.user }],
      permissions: [{ ...access, write }],
      topic_permissions: [{ ...access, exchange: "c", write: "^$", read: ".*" }],
    });
  await api("DELETE topic-permissions/%2F/layered");
  assert.equal((await rulesOf(access.user)).filter((rule) => rule.startsWith("deny")).length, 6);
  await api("DELETE permissions/%2F/layered");
  assert.deepEqual(await rulesOf(access.user), []);
});

test("tags that are read and written back reach no further virtual host", async () => {
  const user = "partial";
  await api("POST definitions", {
    vhosts: [{ name: "far" }],
    users: [{ name: user }],
    permissions: ["/", "far"].map((vhost) => ({ user, vhost })),
  });
  const { security } = await cluster().brokers.connect();
  const rule = { principal: "user:partial", deny: false };
  await security.changeRules({
    add: [
      { ...rule, operation: "impersonate", resource: "vhost", name: "/" },
      { ...rule, operation: "describe", resource: "exchange", name: "/:*" },
      { ...rule, operation: "describe", resource: "queue", name: "/:*" },
    ],
  });
  const [before, { tags }] = [await rulesOf(user), await read("users/partial")];
  assert.deepEqual(tags, ["management", "impersonator"]);
  assert.deepEqual([await status("PUT users/partial", { tags }), await rulesOf(user)], [204, before]);
  await api("PUT users/partial", { tags: [] });
  assert.deepEqual(await rulesOf(user), ["describe vhost /", "describe vhost far"]);
});
