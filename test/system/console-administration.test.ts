/** A browser administers three brokers through a proxy, after a login at an OpenID Connect provider. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { isDeepStrictEqual } from "node:util";
import type { Page } from "playwright-core";
import { connect, type Problem } from "quiremq";
import { withoutBrowser } from "../support/browser.ts";
import { button, change, fill, logInAtProvider, setUp } from "./administration-scene.ts";
import { until } from "./test-cluster.ts";

const MARKUP = "<b>bold</b>";
const PASSWORD = "the password of ada";
type Scene = Awaited<ReturnType<typeof setUp>>;

const post = (page: Page, path: string): Promise<number> =>
  page.evaluate(
    async (to) =>
      (await fetch(to, { method: "POST", headers: { "content-type": "application/json" }, body: '{"name":"ada"}' }))
        .status,
    path,
  );

/** The test's client may ask a broker that learns of a change after the console does. */
const untilEqual = (read: () => Promise<unknown>, expected: unknown): Promise<void> =>
  until(JSON.stringify(expected), async () => isDeepStrictEqual(await read(), expected));

async function redirect({ page, url }: Scene): Promise<void> {
  await page.goto(`${url}/login/callback?code=old&state=old`);
  await page.getByRole("alert").getByText("log in again").waitFor();
  assert.equal(page.url(), `${url}/login`);
  await logInAtProvider(page);
}

async function usersAndTokens({ page, quire, broker }: Scene): Promise<void> {
  await page.getByRole("link", { name: "Access", exact: true }).click();
  await change(page, "Create a user", "Create the user", {
    Name: "ada",
    "New password": "a first one",
    "Repeat the password": "a first one",
  });
  await change(page, "Change password: ada", "Set the password", {
    "New password": PASSWORD,
    "Repeat the password": PASSWORD,
  });
  await change(page, "Change roles: ada", "Change the roles", { Roles: "billing, ops" });
  await change(page, "Create a user", "Create the user", { Name: "bob" });
  await change(page, "Delete: bob", "Delete the user");
  await untilEqual(
    () => quire.security.users(),
    [{ name: "ada", roles: ["billing", "ops"], hasPassword: true, tokens: [] }],
  );
  await button(page, "Tokens").click();
  await change(page, "Create a token", "Create the token", { User: "ada", Description: MARKUP, "Valid for": "90 d" });
  const token = (await page.getByRole("group", { name: "Secret" }).locator("code").textContent()) ?? "";
  await button(page, "Close").click();
  await page.locator("dialog").waitFor({ state: "detached" });
  await page.getByRole("cell", { name: MARKUP }).waitFor();
  assert.ok(!(await page.content()).includes(token));
  const client = await connect({ brokers: [broker], token, allowPlaintext: true });
  assert.equal((await client.security.caller().finally(() => client.close())).user, "ada");
  await change(page, /^Revoke: /, "Revoke the API token");
  await untilEqual(async () => (await quire.security.users())[0]?.tokens, []);
}

async function rulesAndQuotas({ page, quire }: Scene): Promise<void> {
  await button(page, "Rules").click();
  await change(page, "Add a rule", "Add the rule", { Principal: "role:ops", Name: "orders*" });
  await change(page, /^Change: allow/, "Replace the rule", { Effect: ["deny"] });
  await untilEqual(
    () => quire.security.rules(),
    [{ principal: "role:ops", deny: true, operation: "read", resource: "topic", name: "orders*" }],
  );
  await change(page, /^Delete: deny/, "Delete the rule");
  await button(page, "Quotas").click();
  await change(page, "Add a quota", "Set the quota", { User: "ada", "Bytes in/s": "1,234,567 B" });
  await change(page, "Change: user ada", "Set the quota", { Connections: "20" });
  await fill(page, "Add a quota", { User: "ada", Connections: "1" });
  await button(page, "Set the quota").click();
  await page.getByText("have a quota already").waitFor();
  await button(page, "Cancel").click();
  const limits = async () =>
    (await quire.security.quotas()).map((quota) => [quota.bytesInPerSecond, quota.connections]);
  await untilEqual(limits, [[1_234_567, 20]]);
  await change(page, "Delete: user ada", "Delete the quota");
  await untilEqual(() => Promise.all([quire.security.rules(), quire.security.quotas()]), [[], []]);
}

async function remedies({ page, quire, url }: Scene): Promise<void> {
  const orders = quire.topic("orders");
  await orders.create({ partitions: 1, replicas: 2 });
  await orders.send("old");
  await orders.queue("mail").create();
  await quire.groups().reset("billing", { topics: ["orders"], to: "earliest" });
  const advised: Partial<Problem>[] = [
    {
      remedy:
        "`quire topic update orders --retention-size 20MiB --segment-size 10MiB`, `quire topic trim orders --before latest`",
    },
    { remedy: "`quire topic update orders --replicas 1`, `quire cluster rebalance`" },
    { remedy: "`quire topic update orders --partitions 4 --keep-order`", group: "billing" },
    {
      remedy: "`quire queue update mail --topic orders --abandon-after 0`, `quire queue delete mail --topic orders`",
      topic: "orders",
      group: "mail",
    },
    { remedy: "`quire broker drain`", nodeId: 3 },
  ];
  const problems = advised.map((problem, at) => ({
    kind: `KIND_${at}`,
    severity: "warning",
    summary: "Something is wrong",
    sinceMs: Date.now(),
    ...problem,
  }));
  await page.route("**/api/cluster", async (route) =>
    route.fulfill({ json: { ...(await (await route.fetch()).json()), problems, problemCount: problems.length } }),
  );
  await page.goto(url);
  for (const action of ["Limit the size", "Delete the records", "Keep the jobs"]) await change(page, action, action);
  await change(page, "Add partitions", "Add the partitions", { "New number of partitions": "2" });
  await change(page, "Reduce the replicas", "Reduce the replicas");
  await quire.admin.waitForMoves();
  await until("the last change", async () => (await orders.describe()).replicas === 1);
  const { settings, partitions, replicas } = await orders.describe();
  assert.deepEqual([settings.retentionBytes, settings.segmentBytes, partitions, replicas], [20 << 20, 10 << 20, 2, 1]);
  assert.equal((await orders.offsets("earliest")).get(0), 1);
  await quire.admin.startMoves(
    [0, 1].map((partition) => ({ topic: "orders", partition, target: [1] })),
    { pin: true },
  );
  await quire.admin.waitForMoves();
  await change(page, "Rebalance", "Start the moves");
  await until("the move", async () =>
    (await orders.describe()).partitionStates.some((state) => state.replicas[0] !== 1),
  );
  await change(page, "Delete the group", "Delete the group");
  await until("the deletion", async () => (await quire.queues()).length === 0);
  await page.getByRole("link", { name: "Brokers", exact: true }).click();
  await change(page, "Drain broker 3", "Drain the broker");
  await change(page, "Resume broker 3", "Resume the broker");
  await untilEqual(async () => (await quire.admin.broker(3)).state, "active");
  await page.unrouteAll({ behavior: "ignoreErrors" });
}

async function schemas({ page, quire }: Scene): Promise<void> {
  const definition = (type: string): string =>
    JSON.stringify({ title: MARKUP, type: "object", properties: { id: { type } } }, null, 2);
  await page.getByRole("link", { name: "Schemas", exact: true }).click();
  await change(page, "Register a schema", "Register the schema", {
    Subject: "orders",
    Definition: definition("string"),
  });
  await page.getByText(MARKUP).waitFor();
  await fill(page, "Register a version", { Definition: definition("number") });
  await button(page, "Check only").click();
  await page.getByText(/does not keep.*\$\.id/s).waitFor();
  await button(page, "Cancel").click();
  await change(page, "Change compatibility", "Change the compatibility", { "Later versions must keep": ["none"] });
  await change(page, "Register a version", "Register the schema", {
    Format: ["protobuf"],
    Definition: 'syntax = "proto3"; message Order { string id = 1; }',
  });
  await page.getByText("Protobuf, message Order").waitFor();
  await page.getByLabel("Version", { exact: true }).selectOption("1");
  await page.getByText(MARKUP).waitFor();
  assert.deepEqual(await quire.schemas().subjects(), [
    { subject: "orders", compatibility: "none", version: 2, format: "protobuf" },
  ]);
}

async function ordinaryUser({ page, quire, url }: Scene): Promise<void> {
  await quire.security.createUser("eve");
  await button(page, "Log out").click();
  await page.getByRole("link", { name: "Log in", exact: true }).click();
  await page.getByLabel("User name").fill("ada");
  await page.getByLabel("Password", { exact: true }).fill(PASSWORD);
  await button(page, "Log in").click();
  await page.getByRole("link", { name: "Access", exact: true }).click();
  await page.getByRole("button", { name: "Create a user", exact: true, disabled: true }).waitFor();
  await button(page, "Change password: ada").waitFor();
  assert.deepEqual(await page.getByRole("rowheader").allInnerTexts(), ["ada"]);
  assert.deepEqual([await button(page, "Delete: ada").count(), await post(page, "/api/users/delete")], [0, 403]);
  await button(page, "Tokens").click();
  await change(page, "Create a token", "Create the token", { Kind: ["key"] });
  await page.getByRole("group", { name: "Access key" }).waitFor();
  await page.goto(`${url}/access/rules`);
  await page.getByText("You lack the permission “describe” on the cluster.").waitFor();
}

async function readOnly({ page, readOnlyUrl }: Scene): Promise<void> {
  await page.goto(`${readOnlyUrl}/login`);
  await logInAtProvider(page);
  await page.setViewportSize({ width: 390, height: 800 });
  for (const path of ["access/users", "access/tokens", "schemas"]) {
    await page.goto(`${readOnlyUrl}/${path}`);
    await page.getByRole("table").waitFor();
    assert.equal(await button(page, /Create|Change|Delete|Revoke|Register/).count(), 0, path);
    assert.ok(await page.evaluate("document.documentElement.scrollWidth <= innerWidth"), path);
  }
  assert.equal(await post(page, "/api/users/delete"), 403);
}

test("a browser administers a cluster", { skip: withoutBrowser }, async (t) => {
  const scene = await setUp(t);
  await t.test("a stale redirect is explained, and a new one logs in", () => redirect(scene));
  await t.test("users and tokens are changed, and a secret is shown once", () => usersAndTokens(scene));
  await t.test("rules and quotas are changed, and a new quota replaces none", () => rulesAndQuotas(scene));
  await t.test("the buttons of a problem carry out its commands", () => remedies(scene));
  await t.test("schemas are checked and registered", () => schemas(scene));
  await t.test("an ordinary user sees and changes only its own credentials", () => ordinaryUser(scene));
  await t.test("a read-only console accepts the redirect, offers no change, and fits a phone", () => readOnly(scene));
});
