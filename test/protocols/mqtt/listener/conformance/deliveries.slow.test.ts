import assert from "node:assert/strict";
import { numbers } from "../../../../simulation/scenarios/scenario.ts";
import { publishPacket } from "../../support/raw-client.ts";
import { DENIED, EVERY_QOS, guestRule, sharedStage } from "./stage.ts";

const { claim, persistentClaim } = sharedStage();

const ack = (cmd: "puback" | "pubrec" | "pubrel" | "pubcomp", messageId = 0, reasonCode = 0) => ({
  cmd,
  messageId,
  reasonCode,
});

claim("[v3 2.3.1-6 3.3.1-3 3.3.4-1 4.3.2-2] [v5 2.2.1-5 3.3.1-3 3.3.4-1 4.3.2-4..5]")(
  "PUBACK frees an id, and DUP is not passed on",
  async (s) => {
    const { pub, sub } = await s.pair(2);
    for (const dup of [false, true]) {
      pub.send(publishPacket(s.name, "x"), publishPacket(s.name, "x", { qos: 1, messageId: 65_535, dup }));
      await s.sees(pub, "puback 65535");
      await s.gets(sub, "x q0", "x q1");
    }
  },
);

claim("[v3 2.3.1-6 3.3.4-1 4.3.3-2] [v5 2.2.1-5 3.3.4-1 4.3.3-8 4.3.3-10..12]")(
  "an id with QoS 2 stands for one message until its PUBREL",
  async (s) => {
    let { pub, sub } = await s.pair(2);
    const message = publishPacket(s.name, "first", { qos: 2, messageId: 7 });
    pub.send(message, message);
    await s.sees(pub, "pubrec 7", "pubrec 7");
    if (s.isPersistent) pub = await s.connect("pub", 3);
    pub.send({ ...message, dup: true }, ack("pubrel", 7));
    await s.sees(pub, "pubrec 7", "pubcomp 7");
    await pub.publish(s.name, "second", { qos: 2, messageId: 7, dup: true });
    await s.gets(sub, "first q2", "second q2");
  },
);

claim("[v3 4.3.3-2] [v5 4.3.3-10]")(
  "an accepted message is acknowledged again, even if a rule has denied its name meanwhile",
  async (s) => {
    let { pub, sub } = await s.pair(2);
    const message = publishPacket(`${s.name}/a`, "first", { qos: 2, messageId: 7 });
    pub.send(message);
    await s.sees(pub, "pubrec 7");
    await s.mqtt.client.quire.security.changeRules({ add: [guestRule(message.topic, true)] });
    await s.sleep();
    pub.send({ ...message, dup: true });
    await s.sees(pub, "pubrec 7");
    if (s.isPersistent) pub = await s.connect("pub", 3);
    assert.equal(await pub.publish(message.topic, "first", { qos: 2, messageId: 7, dup: true }), 0);
    await pub.publish(s.name, "second", { qos: 2, messageId: 7 });
    await s.gets(sub, "first q2", "second q2");
  },
);

claim("[v5 4.3.3-9]")("a refusal frees the id of its message", async (s) => {
  const { pub, sub } = await s.pair(2);
  assert.equal(await pub.publish(DENIED, "refused", { qos: 2, messageId: 7 }), 0x87);
  await pub.publish(s.name, "next", { qos: 2, messageId: 7 });
  await s.gets(sub, "next q2");
});

claim("[v3 3.3.5-2]")("a denied message ends the connection", async (s) => {
  for (const qos of EVERY_QOS) {
    const client = await s.connect("c", 1);
    client.send(publishPacket(DENIED, "", { qos, messageId: 1 }));
    await s.sees(client, "end");
  }
});

claim("[v3 2.3.1-4 4.3.2-1 4.3.3-1 4.6.0-4] [v5 2.2.1-4 4.3.2-1..2 4.3.3-1..2 4.3.3-4 4.4.0-1]")(
  "deliveries have distinct ids, PUBREL follows PUBREC, and an open connection gets nothing twice",
  async (s) => {
    const { pub, sub } = await s.pair(2);
    for (const qos of [1, 2, 2, 1, 2] as const) await pub.publish(s.name, "x", { qos });
    const ids = await s.sees(sub, "x q1", "x q2", "x q2", "x q1", "x q2");
    assert.equal(new Set([0, ...ids]).size, 6);
    sub.send(ack("pubrec", ids[2]), ack("pubrec", ids[1]));
    await s.sleep(35_000);
    await s.sees(sub, `pubrel ${ids[2]}`, `pubrel ${ids[1]}`);
  },
);

persistentClaim("[v3 2.3.1-4 3.3.1-1 4.3.2-1 4.3.3-1 4.4.0-1 4.6.0-1] [v5 3.3.1-1 4.3.2-3 4.3.3-3 4.3.3-5..6 4.4.0-1]")(
  "another broker repeats exactly the unacknowledged packets, with their ids and in their order",
  async (s) => {
    const { pub, sub } = await s.pair(2);
    for (const [at, qos] of ([2, 1, 1, 2, 1] as const).entries()) await pub.publish(s.name, `m${at}`, { qos });
    const [a, b, c, d, e] = await s.sees(sub, "m0 q2", "m1 q1", "m2 q1", "m3 q2", "m4 q1");
    sub.send(ack("pubrec", a), ack("puback", b));
    await sub.next("pubrel", a);
    sub.close();
    const second = await s.connect("sub", 3);
    assert.deepEqual(await s.sees(second, `pubrel ${a}`, "m2 q1 dup", "m3 q2 dup", "m4 q1 dup"), [a, c, d, e]);
    second.send(ack("pubcomp", a), ack("puback", c), ack("pubrec", d), ack("puback", e));
    await second.disconnect();
    await s.sees(await s.connect("sub", 1), `pubrel ${d}`);
  },
);

claim("[v5 4.4.0-2]")("a message that the client refuses is finished", async (s) => {
  const { pub, sub } = await s.pair(2, { properties: { receiveMaximum: 1 } });
  for (const qos of [2, 1] as const) {
    await pub.publish(s.name, "x", { qos });
    const [id] = await s.sees(sub, `x q${qos}`);
    sub.send(ack(qos === 1 ? "puback" : "pubrec", id, 0x80));
  }
  await sub.disconnect();
  await s.sees(await s.connect("sub", 3));
});

claim("[v3 4.6.0-2..3 4.6.0-5..6] [v5 4.6.0-5..6]")(
  "a burst beyond the window is acknowledged and delivered in its order",
  async (s) => {
    const { pub, sub } = await s.pair(2);
    const ids = numbers(70).map((at) => 100 - at);
    for (const qos of EVERY_QOS) {
      pub.send(...ids.map((messageId) => publishPacket(s.name, String(messageId), { qos, messageId })));
      const delivered = (await s.messages(sub)).map(({ payload }) => Number(payload));
      assert.deepEqual(delivered, ids);
      await s.sees(pub, ...(qos === 0 ? [] : ids.map((id) => `${qos === 1 ? "puback" : "pubrec"} ${id}`)));
    }
  },
);

claim("[v5 3.3.4-9..10 4.9.0-1..3]")(
  "a full window holds back live, shared and retained messages, and no other packet",
  async (s) => {
    const { pub, sub } = await s.pair(2, { properties: { receiveMaximum: 2 } });
    for (const qos of [2, 1, 1] as const) await pub.publish(s.name, "x", { qos, retain: true });
    const [first] = await s.sees(sub, "x q2", "x q1");
    await sub.ping();
    for (const filter of [s.name, `$share/g/shared/${s.name}`]) await sub.subscribe(filter);
    await sub.publish(`shared/${s.name}`, "shared", { qos: 2 });
    await sub.unsubscribe("other");
    sub.send(ack("pubrec", first));
    await s.sees(sub, `pubrel ${first}`);
    sub.send(ack("pubcomp", first));
    await s.sleep();
    assert.equal(sub.received.length, 1);
    await s.gets(sub, "x q1", "x q1 retain", "shared q1");
  },
);

persistentClaim("[v5 3.3.4-9..10 4.9.0-1]")(
  "a smaller window of the next connection limits repeated messages, but delays no PUBREL",
  async (s) => {
    const { pub, sub } = await s.pair(2);
    for (const qos of [1, 1, 2] as const) await pub.publish(s.name, "x", { qos });
    const [, , last] = await s.sees(sub, "x q1", "x q1", "x q2");
    sub.send(ack("pubrec", last));
    await sub.disconnect();
    const again = await s.connect("sub", 3, { properties: { receiveMaximum: 1 } });
    await s.sees(again, `pubrel ${last}`);
    again.send(ack("pubcomp", last));
    const [first] = await s.sees(again, "x q1 dup");
    again.send(ack("puback", first));
    await s.gets(again, "x q1 dup");
  },
);

claim("[v5 3.1.2-24..25]")("a message that is one byte too large for the client counts as delivered", async (s) => {
  const { pub, sub } = await s.pair(2, { properties: { maximumPacketSize: 30, receiveMaximum: 1 } });
  for (const qos of EVERY_QOS) {
    const fitting = "x".repeat(30 - s.name.length - (qos === 0 ? 5 : 7));
    for (const payload of [`${fitting}x`, fitting]) await pub.publish(s.name, payload, { qos });
    await s.gets(sub, `${fitting} q${qos}`);
  }
  await s.sees(await s.connect("sub", 3));
});

claim("[v5 3.3.2-4 3.3.2-15..17 3.3.2-20]")("live and retained messages keep their properties", async (s) => {
  const { pub, sub } = await s.pair(2);
  for (const qos of EVERY_QOS) {
    const properties = {
      payloadFormatIndicator: qos === 1,
      responseTopic: "\ufeffré/ply",
      correlationData: Buffer.alloc(qos, 0xff),
      contentType: "Ü ".repeat(qos),
      userProperties: { unit: ["°C", "K"] },
    };
    await pub.publish(s.name, "x", { qos, retain: true, properties });
    const live = await sub.receive();
    await sub.subscribe(`${s.name}/#`, { qos: 2 });
    for (const message of [live, await sub.receive()])
      assert.deepEqual(structuredClone({ ...message.properties }), structuredClone(properties));
  }
});

claim("[v5 3.3.2-5..6]")("waiting and retained messages age and expire", async (s) => {
  const { pub, sub } = await s.pair(1, { properties: { receiveMaximum: 1 } });
  await pub.publish(s.name, "first");
  for (const seconds of [2, 60])
    await pub.publish(`${s.name}/${seconds}`, `${seconds}s`, {
      retain: true,
      properties: { messageExpiryInterval: seconds },
    });
  await s.sleep(3_200);
  await pub.subscribe(`${s.name}/+`);
  const messages = [...(await s.gets(sub, "first q1", "60s q1")), ...(await s.gets(pub, "60s q1 retain"))];
  const remaining = messages.map(({ properties }) => properties?.messageExpiryInterval);
  assert.deepEqual(remaining, [undefined, 57, 57]);
});

persistentClaim("[v5 3.3.2-5 4.3.3-7 4.3.3-13]")(
  "expiry removes a message from a backlog, but ends no exchange that has begun",
  async (s) => {
    const { pub, sub } = await s.pair(2);
    const options = { qos: 2, properties: { messageExpiryInterval: 1 } } as const;
    await pub.publish(s.name, "begun", options);
    await sub.next("publish");
    await sub.disconnect();
    pub.send(publishPacket(s.name, "waiting", { ...options, messageId: 7 }));
    await s.sleep(2_000);
    await s.gets(await s.connect("sub", 3), "begun q2 dup");
    pub.send(ack("pubrel", 7));
    await s.sees(pub, "pubrec 7", "pubcomp 7");
  },
);

claim("[v5 3.3.2-7 3.3.2-12]")("every announced alias works, and ends with its connection", async (s) => {
  const { pub, sub } = await s.pair(0);
  const names = numbers(pub.connack?.properties?.topicAliasMaximum || assert.fail("no aliases")).map(
    (at) => `${s.name}/${at}`,
  );
  for (const isKnown of [false, true])
    pub.send(
      ...names.map((name, at) => publishPacket(isKnown ? "" : name, "", { properties: { topicAlias: at + 1 } })),
    );
  const delivered = (await s.messages(sub)).map(({ topic }) => topic);
  assert.deepEqual(delivered, [...names, ...names]);
  const again = await s.connect("pub", 1);
  again.send(publishPacket("", "", { properties: { topicAlias: 1 } }));
  await s.ends(again, 0x82);
});

claim("[v5 3.1.2-26..27 3.3.2-8 3.3.2-11]")(
  "the broker uses only the aliases that this connection allows",
  async (s) => {
    const [a, b] = [`${s.name}/a`, `${s.name}/b`];
    for (const properties of [{ topicAliasMaximum: 1 }, { topicAliasMaximum: 1 }, { topicAliasMaximum: 0 }, {}]) {
      const { pub, sub } = await s.pair(1, { properties });
      for (const name of [a, b, a]) await pub.publish(name, "", { properties: { topicAlias: 5 } });
      const delivered = (await s.messages(sub)).map((each) =>
        [each.topic, each.properties?.topicAlias ?? []].flat().join("="),
      );
      assert.deepEqual(delivered, properties.topicAliasMaximum === 1 ? [`${a}=1`, b, "=1"] : [a, b, a]);
    }
  },
);
