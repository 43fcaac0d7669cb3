/** Follow with real sockets, TLS and logins. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { credentials } from "@grpc/grpc-js";
import { SecuredCluster } from "../support/secured-cluster.ts";
import { type Message, type Stream, Stubs, until } from "../support/stubs.ts";

const PASSWORD = "a long password";
const PARTITIONS = 3;
const RULE = { principal: "user:ada", deny: false, operation: "read", resource: "topic", name: "orders" } as const;

const valuesOf = ({ received }: Stream, partition: number): number[] =>
  received.flatMap(({ records }) =>
    records.filter((record: Message) => record.partition === partition).map(({ value }: Message) => JSON.parse(value)),
  );

test("a user follows all partitions through one broker while the others restart, until its rule is removed", async (context) => {
  await using cluster = await SecuredCluster.start();
  const admin = await cluster.connect({ tls: cluster.adminTls });
  await cluster.untilComplete(admin);
  const topic = admin.topic<number>("orders");
  await topic.create({ partitions: PARTITIONS });
  await admin.security.createUser("ada", { password: PASSWORD });
  await admin.security.changeRules({ add: [RULE] });
  const stubs = new Stubs(cluster.addresses[0] as string, {}, credentials.createSsl(readFileSync(cluster.caFile)));
  context.after(() => stubs.close());
  const stream = stubs.open(
    "FetchService.Follow",
    { topic: "orders", start: { named: 1 } },
    { authorization: `Basic ${btoa(`ada:${PASSWORD}`)}` },
  );
  const partitions = [...new Array(PARTITIONS).keys()];

  for (const [value, restarted] of [2, 3, undefined].entries()) {
    await Promise.all(partitions.map((partition) => topic.send(value, { partition })));
    await until(
      () => partitions.every((partition) => valuesOf(stream, partition).length > value) || stream.ended !== undefined,
    );
    if (restarted !== undefined) await cluster.restart(restarted);
  }
  for (const partition of partitions) assert.deepEqual(valuesOf(stream, partition), [0, 1, 2], String(stream.ended));

  await admin.security.changeRules({ remove: [RULE] });
  await stream.endsWith("PERMISSION_DENIED");
});
