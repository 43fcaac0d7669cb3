import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { freePorts } from "../../../../../src/tools/local-cluster/free-ports.ts";
import { SecuredCluster } from "../../../../support/secured-cluster.ts";
import { until } from "../../../../support/until.ts";
import { callApi } from "./call-api.ts";

test("the management API has the broker's TLS, users, rules and audit log, and lists only what a user may see", async () => {
  const [port = 0] = await freePorts(1);
  await using cluster = await SecuredCluster.start();
  await cluster.restart(1, ["--amqp-management-listen", `127.0.0.1:${port}`]);
  const admin = await cluster.connect({ tls: cluster.adminTls });
  await cluster.untilComplete(admin);
  const { certFile, keyFile, caFile } = cluster.adminTls;
  const ca = readFileSync(caFile);
  const asAdmin = { port, ca, cert: readFileSync(certFile), key: readFileSync(keyFile) };
  for (const path of ["vhosts/shop", "queues/shop/orders", "queues/shop/salaries", "queues/%2F/orders"])
    assert.equal((await callApi(asAdmin, `PUT ${path}`)).status, 201);
  await admin.security.createUser("ada", { password: "the: password" });
  const rule = { principal: "user:ada", deny: false, operation: "describe" } as const;
  await admin.security.changeRules({
    add: [
      { ...rule, resource: "vhost", name: "shop" },
      { ...rule, resource: "queue", name: "shop:orders" },
    ],
  });

  const ada = { port, ca, auth: "ada:the: password" };
  await until(async () => (await callApi(ada, "GET queues/shop/orders")).status === 200);
  assert.deepEqual((await callApi(ada, "GET queues?columns=vhost,name")).json, [{ vhost: "shop", name: "orders" }]);
  assert.deepEqual((await callApi(ada, "GET bindings?columns=destination")).json, [{ destination: "orders" }]);
  const reads = [
    "GET queues/%2F",
    "GET queues/shop/salaries",
    "GET queues/shop/missing",
    "GET connections",
    "GET consumers",
    ...["users", "users/absent", "permissions", "permissions/shop/ada", "nodes", "channels"].map(
      (path) => `GET ${path}`,
    ),
  ];
  const changes = [
    "DELETE queues/shop/orders",
    "DELETE queues/shop/orders/contents",
    "PUT vhosts/own",
    ...["PUT users/ada", "DELETE users/ada", "PUT permissions/shop/ada", "DELETE permissions/shop/ada"],
    "DELETE vhosts/shop",
    "PUT exchanges/shop/own",
  ];
  for (const line of [...reads, ...changes]) assert.equal((await callApi(ada, line)).status, 401, line);
  const sent = { routing_key: "orders", payload: "", payload_encoding: "string" };
  assert.equal((await callApi(ada, "POST exchanges/shop/amq.default/publish", sent)).status, 401);
  assert.equal(
    (await callApi(ada, "POST queues/shop/orders/get", { count: 1, ackmode: "ack_requeue_false" })).status,
    401,
  );
  assert.equal((await callApi(ada, "POST definitions/shop", { queues: [{ name: "own" }] })).status, 401);
  assert.equal((await callApi(ada, "POST definitions/shop", "refused before it is parsed")).status, 401);

  for (const options of [{}, { auth: "guest:guest" }, { auth: "ada:wrong" }])
    assert.equal((await callApi({ port, ca, ...options }, "GET whoami")).status, 401);
  await assert.rejects(callApi({ port }, "GET whoami"));
  assert.equal((await callApi(asAdmin, "DELETE queues/shop/orders/contents")).status, 204);
  const message = { routing_key: "orders", properties: {}, payload: "confidential", payload_encoding: "string" };
  await callApi(asAdmin, "POST exchanges/shop/amq.default/publish", message);
  await callApi(asAdmin, "POST queues/shop/orders/get", { count: 1, ackmode: "ack_requeue_false" });
  const properties = { headers: { note: "confidential" } };
  await admin.amqp().publish({ vhost: "shop", routingKey: "orders", properties, body: "confidential" });
  const isAudited = (...words: string[]) =>
    cluster.audited().some((line) => words.every((word) => JSON.stringify(line).includes(word)));
  await until(
    () =>
      isAudited("amqp-management/DELETE queues/:vhost/:name/contents", "admin", "OK") &&
      isAudited("amqp-management/PUT vhosts", "ada") &&
      isAudited("POST exchanges/:vhost/:name/publish", '"routingKey":"orders"', "OK") &&
      isAudited("POST queues/:vhost/:name/get", '"mode":"ack"', "OK") &&
      isAudited("PublishAmqpMessage", '"routingKey":"orders","routed":true', "OK"),
  );
  assert.ok(!isAudited("confidential"));
});
