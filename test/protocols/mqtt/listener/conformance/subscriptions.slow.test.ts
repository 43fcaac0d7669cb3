import assert from "node:assert/strict";
import { numbers } from "../../../../simulation/scenarios/scenario.ts";
import { publishPacket } from "../../support/raw-client.ts";
import { DENIED, EVERY_QOS, type Stage, sharedStage } from "./stage.ts";

const { claim, persistentClaim } = sharedStage();

/**
 * Asserts the names that each filter matches among live and among retained messages. `N` stands for the name of the
 * stage.
 */
async function assertMatches(s: Stage, matches: Record<string, string[]>): Promise<void> {
  const own = (text: string): string => text.replace("N", s.name);
  const subscribed = async ([filter, names]: [string, string[]], at: number) => {
    const client = await s.connect(`c${at}`, 2 + (at % 2));
    await client.subscribe(own(filter), { qos: 1 });
    return async (): Promise<void> => {
      const live = await s.messages(client);
      await client.subscribe(own(filter), { qos: 0 });
      const all = [...live, ...(await s.messages(client))].filter(({ payload }) => String(payload) === s.name);
      assert.deepEqual([filter, all.map(({ topic }) => topic).sort()], [filter, [...names, ...names].map(own).sort()]);
      await client.unsubscribe(own(filter));
    };
  };
  const [checks, pub] = [await Promise.all(Object.entries(matches).map(subscribed)), await s.connect("pub", 1)];
  for (const name of new Set(Object.values(matches).flat())) await pub.publish(own(name), s.name, { retain: true });
  await Promise.all(checks.map((check) => check()));
}

claim("[v3 4.7.2-1] [v5 4.7.2-1]")("a leading wildcard matches no name with a leading $", (s) =>
  assertMatches(s, { "#": ["app/N", "N/$a"], "+/N": ["app/N"], "$app/+": ["$app/N"] }),
);

claim("[v3 3.3.2-3 4.7.1-2..3] [v5 3.3.2-3 4.7.1-1..2]")("wildcards match whole levels, also empty ones", (s) =>
  assertMatches(s, {
    "N/#": ["N", "N/", "N/a", "N/a/b", "N//b"],
    "N/+": ["N/", "N/a"],
    "N/+/b": ["N/a/b", "N//b"],
    "+/N": ["/N"],
    "N/a/#": ["N/a", "N/a/b"],
  }),
);

claim("[v3 1.5.3-3 4.7.3-4] [v5 1.5.4-3 4.7.3-4]")("names that only look alike stay apart", (s) =>
  assertMatches(
    s,
    Object.fromEntries(
      ["N/\u00e9", "N/e\u0301", "N/\u00c9", "\ufeffN/\u00e9", "N/\ufffd", "N/\u{2a6d4}"].map((name) => [name, [name]]),
    ),
  ),
);

claim("[v3 2.3.1-7 3.8.4-1..2 3.8.4-4..6 3.9.3-1..2] [v5 2.2.1-6 3.8.4-1..2 3.8.4-5..8 3.9.3-1..2]")(
  "one SUBACK answers all filters in their order, and each grant caps the QoS",
  async (s) => {
    const { pub, sub } = await s.pair();
    const subscriptions = ([2, 0, 1] as const).map((qos) => ({ topic: `${s.name}/${qos}`, qos }));
    sub.send({
      cmd: "subscribe",
      messageId: 513,
      subscriptions: subscriptions.toSpliced(1, 0, { topic: DENIED, qos: 1 }, { topic: "/".repeat(99), qos: 1 }),
    });
    await s.sees(sub, `suback 513 0x2 0x80 ${s.version === 5 ? "0x8f" : "0x80"} 0x0 0x1`);
    for (const { topic, qos: granted } of subscriptions) {
      for (const qos of EVERY_QOS) await pub.publish(topic, `m${qos}`, { qos });
      await s.gets(sub, ...EVERY_QOS.map((qos) => `m${qos} q${Math.min(qos, granted)}`));
    }
  },
);

claim("[v3 3.8.4-3] [v5 3.8.4-3..4]")(
  "a repeated SUBSCRIBE replaces the grant and repeats retained messages, and the flow has no gap",
  async (s) => {
    const { pub, sub } = await s.pair(2);
    await pub.publish(`${s.name}/kept`, "kept", { qos: 2, retain: true });
    await s.gets(sub, "kept q2");
    for (const at of numbers(40)) {
      pub.send(publishPacket(s.name, String(at), { qos: 1, messageId: pub.nextId() }));
      if (at === 15) sub.send({ cmd: "subscribe", messageId: 9, subscriptions: [{ topic: `${s.name}/#`, qos: 1 }] });
      await s.sleep(1);
    }
    await sub.next("suback", 9);
    await pub.publish(s.name, "later", { qos: 2 });
    await s.gets(sub, "kept q1 retain", "later q1", ...numbers(40).map((at) => `${at} q1`));
  },
);

claim("[v3 3.3.5-1] [v5 3.3.4-2..5]")(
  "overlapping subscriptions get one copy for each identifier, with its highest QoS",
  async (s) => {
    const { pub, sub } = await s.pair(0);
    await sub.subscribe(`${s.name}/+`, { qos: 2 }, { subscriptionIdentifier: 268_435_455 });
    await sub.subscribe(`${s.name}/a`, { qos: 1 }, { subscriptionIdentifier: 1 });
    await sub.subscribe(`${s.name}/a/#`, { qos: 0 }, { subscriptionIdentifier: 1 });
    await sub.subscribe(`${s.name}/b`, { qos: 1 }, { subscriptionIdentifier: 2 });
    for (const qos of [0, 2] as const) await pub.publish(`${s.name}/a`, `${qos}`, { qos });
    const copies = (await s.messages(sub)).map(
      ({ payload, qos, properties }) => `${payload} q${qos} ${properties?.subscriptionIdentifier ?? "-"}`,
    );
    assert.deepEqual(
      copies.sort(),
      s.version === 4
        ? ["0 q0 -", "2 q2 -"]
        : ["0 q0 -", "0 q0 1,1", "0 q0 268435455", "2 q0 -", "2 q1 1,1", "2 q2 268435455"],
    );
  },
);

claim("[v5 3.8.3-3]")("No Local withholds only the client's own messages", async (s) => {
  const { pub, sub } = await s.pair();
  await sub.publish(s.name, "own", { retain: true });
  await sub.subscribe(s.name, { qos: 2, nl: true });
  for (const qos of EVERY_QOS)
    await Promise.all([sub.publish(s.name, "own", { qos }), pub.publish(s.name, "other", { qos })]);
  await s.gets(sub, "other q0", "other q1", "other q2");
});

claim("[v3 2.3.1-7 3.10.4-1..2 3.10.4-4..6] [v5 2.2.1-6 3.10.4-1..2 3.10.4-4..6 3.11.3-1..2]")(
  "UNSUBSCRIBE removes exactly the equal filters",
  async (s) => {
    const { pub, sub } = await s.pair();
    const below = (...levels: string[]): string[] => levels.map((level) => `${s.name}/${level}`);
    for (const filter of below("a", "b/#", "c")) await sub.subscribe(filter);
    assert.equal(await sub.unsubscribe(`${s.name}/#`), s.version === 5 ? 0x11 : 0);
    sub.send({ cmd: "unsubscribe", messageId: 513, unsubscriptions: below("a", "C", "b/#", "a") });
    await s.sees(sub, s.version === 5 ? "unsuback 513 0x0 0x11 0x0 0x11" : "unsuback 513");
    for (const name of below("a", "b", "c"))
      for (const qos of [0, 1] as const) await pub.publish(name, name.slice(-1), { qos });
    await s.gets(sub, "c q0", "c q1");
  },
);

claim("[v3 3.10.4-3] [v5 3.10.4-3]")("deliveries that have begun outlast their subscription", async (s) => {
  let { pub, sub } = await s.pair(2);
  for (const qos of [1, 2] as const) await pub.publish(s.name, "x", { qos });
  const [, messageId = 0] = await s.sees(sub, "x q1", "x q2");
  await sub.unsubscribe(`${s.name}/#`);
  if (s.isPersistent) {
    sub = await s.connect("sub", 3);
    await s.sees(sub, "x q1 dup", "x q2 dup");
  }
  sub.send({ cmd: "pubrec", messageId });
  await s.sees(sub, `pubrel ${messageId}`);
});

claim("[v3 3.1.2-7 3.3.1-5..8 3.3.1-12] [v5 3.3.1-5 3.3.1-8..9]")(
  "the last retained message of an MQTT topic keeps its QoS, and outlasts its session",
  async (s) => {
    const { pub, sub } = await s.pair();
    for (const qos of EVERY_QOS) {
      await pub.publish(`${s.name}/${qos}`, "old", { retain: true });
      await pub.publish(`${s.name}/${qos}`, "new", { qos, retain: true });
      for (const payload of ["", "passing"]) await pub.publish(`${s.name}/${qos}`, payload);
    }
    await s.connect("pub", 1, { clean: true });
    await sub.subscribe(`${s.name}/+`, { qos: 2 });
    await s.gets(sub, "new q0 retain", "new q1 retain", "new q2 retain");
  },
);

claim("[v3 3.3.1-9..11] [v5 3.3.1-6..7 3.3.1-12]")(
  "an empty retained message clears its name, and live messages lose the flag",
  async (s) => {
    const { pub, sub } = await s.pair(2);
    for (const qos of EVERY_QOS)
      for (const payload of ["x", ""]) await pub.publish(`${s.name}/${qos}`, payload, { qos, retain: true });
    await s.gets(sub, ...EVERY_QOS.flatMap((qos) => [`x q${qos}`, ` q${qos}`]));
    await sub.subscribe(`${s.name}/+`);
    await s.gets(sub);
  },
);

claim("[v5 3.3.1-9..11]")(
  "Retain Handling decides whether a new and a repeated subscription get retained messages",
  async (s) => {
    const { pub, sub } = await s.pair();
    await pub.publish(s.name, "x", { retain: true });
    for (const rh of [0, 1, 2]) {
      for (const isSent of [rh < 2, rh === 0]) {
        await sub.subscribe(s.name, { rh });
        await s.gets(sub, ...(isSent ? ["x q1 retain"] : []));
      }
      await sub.unsubscribe(s.name);
    }
  },
);

claim("[v5 3.3.1-13]")("Retain As Published passes the flag on", async (s) => {
  const { pub, sub } = await s.pair();
  await sub.subscribe(s.name, { rap: true });
  await s.sleep();
  for (const qos of [0, 1] as const)
    for (const retain of [true, false]) await pub.publish(s.name, String(retain), { qos, retain });
  await s.gets(sub, "true q0 retain", "false q0", "true q1 retain", "false q1");
});

claim("[v5 4.8.2-3]")("each shared message reaches one member, with that member's QoS and identifier", async (s) => {
  const pub = await s.connect("pub", 1);
  await pub.publish(s.name, "99", { retain: true });
  const members = await Promise.all(
    EVERY_QOS.map(async (qos) => ({ qos, client: await s.connect(`m${qos}`, 1 + qos) })),
  );
  for (const { qos, client } of members)
    await client.subscribe(`$share/g/${s.name}`, { qos }, { subscriptionIdentifier: 1 + qos });
  for (const at of numbers(9)) await pub.publish(s.name, String(at), { qos: 2 });
  const delivered: number[] = [];
  for (const { qos, client } of members) {
    const messages = await s.messages(client);
    assert.deepEqual(
      new Set(messages.map((each) => `${each.qos} ${each.properties?.subscriptionIdentifier}`)),
      new Set([`${qos} ${1 + qos}`]),
    );
    delivered.push(...messages.map(({ payload }) => Number(payload)));
  }
  assert.deepEqual(delivered.sort(), numbers(9));
});

/** `sub` holds an unacknowledged shared message, and `other` is a second member. */
async function dispatch(s: Stage, qos: 1 | 2) {
  const { pub: other, sub } = await s.pair();
  await sub.subscribe(`$share/g/${s.name}/${qos}`, { qos });
  await other.publish(`${s.name}/${qos}`, "x", { qos });
  const [messageId = 0] = await s.sees(sub, `x q${qos}`);
  await other.subscribe(`$share/g/${s.name}/${qos}`, { qos });
  return { sub, other, messageId };
}

persistentClaim("[v5 4.8.2-4]")("a shared message with QoS 2 waits for its member", async (s) => {
  const { sub, other, messageId } = await dispatch(s, 2);
  sub.close();
  await s.sleep();
  const [repeated] = await s.gets(await s.connect("sub", 3), "x q2 dup");
  assert.equal(repeated?.messageId, messageId);
  await s.gets(other);
});

claim("[v5 4.8.2-5]")(
  "when a member's session ends, another member gets its message with QoS 1, but not with QoS 2",
  async (s) => {
    for (const qos of [1, 2] as const) {
      const { sub, other } = await dispatch(s, qos);
      await sub.disconnect({ properties: { sessionExpiryInterval: 0 } });
      await s.gets(other, ...(qos === 1 ? ["x q1"] : []));
    }
  },
);

claim("[v5 4.8.2-6]")("a shared message that a member refuses reaches no other", async (s) => {
  for (const qos of [1, 2] as const) {
    const { sub, other, messageId } = await dispatch(s, qos);
    sub.send({ cmd: qos === 1 ? "puback" : "pubrec", messageId, reasonCode: 0x80 }, { cmd: "disconnect" });
    await s.sees(sub, "end");
    await s.gets(other);
  }
});
