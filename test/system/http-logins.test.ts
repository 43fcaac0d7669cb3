/** The HTTP routes of a cluster with required TLS and logins, which has them on by default. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { request } from "node:https";
import { json } from "node:stream/consumers";
import { test } from "node:test";
import { InProcessCluster } from "../support/in-process-cluster.ts";
import { SecuredCluster } from "../support/secured-cluster.ts";
import { call } from "./http-calls.ts";
import { numbers } from "./queue-workload.ts";
import { until } from "./test-cluster.ts";

test("each request has the rights of its own credentials, until they are revoked", async () => {
  await using cluster = await SecuredCluster.start();
  const admin = await cluster.connect({ tls: cluster.adminTls });
  await cluster.untilComplete(admin);
  await admin.topic("orders").create({ partitions: 1 });
  const { security } = admin;
  await security.createUser("ada", { password: "the password of ada" });
  await security.createUser("bob", {});
  const token = await security.createToken({ user: "bob" });
  const allow = (user: string, operation: "read" | "write") =>
    ({ principal: `user:${user}`, deny: false, operation, resource: "topic", name: "orders" }) as const;
  await security.changeRules({ add: [allow("ada", "write"), allow("bob", "write"), allow("bob", "read")] });
  const ada = `Basic ${Buffer.from("ada:the password of ada").toString("base64")}`;
  const bob = `Bearer ${token.secret}`;
  const ask = (method: string, authorization?: string, path = "records") =>
    new Promise<unknown>((resolve, reject) => {
      const headers = { "Idempotency-Key": "same", ...(authorization && { authorization }) };
      const url = `https://localhost:${cluster.portsOf(1).http}/v1/topics/orders/${path}`;
      request(url, { method, headers, ca: readFileSync(cluster.caFile), agent: false }, (response) =>
        json(response).then((answer) => {
          const { offset, reason = "read" } = answer as { offset?: number; reason?: string };
          resolve(offset ?? `${response.statusCode} ${reason}`);
        }, reject),
      )
        .on("error", reject)
        .end();
    });
  await until("every broker knows the rules", async () => {
    const clients = cluster.addresses.map((address) =>
      cluster.connect({ brokers: [address], tls: { caFile: cluster.caFile }, token: token.secret }),
    );
    const callers = await Promise.all(clients.map((client) => client.then((quire) => quire.security.caller()))).catch(
      () => [],
    );
    return callers.length > 0 && callers.every(({ rules }) => rules.length === 2);
  });

  assert.deepEqual(await Promise.all(numbers(20).map(() => ask("POST", ada))), Array(20).fill(0));
  assert.deepEqual([await ask("POST", bob), await ask("GET", bob)], [1, "200 read"]);
  assert.deepEqual(
    [
      await ask("GET", ada),
      await ask("POST", bob, "groups/g/take"),
      await ask("POST"),
      await ask("POST", "Bearer quire_x"),
    ],
    ["403 PERMISSION_DENIED", "403 PERMISSION_DENIED", "401 CREDENTIALS_REQUIRED", "401 CREDENTIALS_REFUSED"],
  );
  await security.deleteToken(token.id, { user: "bob" });
  await until("the token is refused", async () => (await ask("POST", bob)) === "401 CREDENTIALS_REFUSED");
});

test("a broker without required logins has the routes off", async () => {
  await using cluster = await InProcessCluster.start({ brokers: 1, http: true });

  const { status, json: error } = await call("POST", cluster.httpAddresses[0] as string, "/topics/orders/records");

  assert.deepEqual([status, /http\.api/.test(error.message)], [404, true]);
});
