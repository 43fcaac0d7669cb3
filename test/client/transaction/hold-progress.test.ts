import assert from "node:assert/strict";
import { test } from "node:test";
import { clusterWithTopic, Inbox } from "../../testing/support.ts";

test("a worker that loses its permission does not end another worker whose job shares its transaction", async (context) => {
  const {
    cluster,
    quire: admin,
    topic,
  } = await clusterWithTopic(context, { brokers: 1, settings: { "auth.mode": "optional" } });
  const login = { user: "service", password: "a long enough password" };
  const rule = { principal: "user:service", operation: "all", resource: "group", name: "*" } as const;
  await admin.security.createUser(login.user, { password: login.password });
  await admin.security.changeRules({ add: [rule, { ...rule, resource: "topic" }] });
  const quire = await cluster.connect(login);
  const output = quire.topic<string>("output");
  await output.create({ partitions: 1 });
  await topic.send(1);
  const calls = new Inbox<string>();
  const bothCalled = calls.first(2);
  const work = (group: string) =>
    quire.topic(topic.name).work(
      group,
      async (_value, { tx }) => {
        tx.send(output, group);
        calls.add(group);
        await bothCalled;
      },
      { transactional: true },
    );
  const [allowed, denied] = await Promise.all([work("allowed"), work("denied")]);
  await bothCalled;

  const denial = admin.security.changeRules({ add: [{ ...rule, deny: true, name: "denied" }] });
  await Promise.all([denial, assert.rejects(denied.done, { reason: "PERMISSION_DENIED" })]);
  await Promise.race([allowed.done, cluster.clock.advance("2 seconds")]);

  const values: string[] = [];
  for await (const { value } of output.read({ to: "latest" })) values.push(value);
  assert.deepEqual(values, ["allowed"]);
});
