import assert from "node:assert/strict";
import { type ConnectOptions, connectPacket, publishPacket, type RawClient } from "../../support/raw-client.ts";
import { DENIED, EVERY_QOS, type Stage, sharedStage } from "./stage.ts";

const { claim, persistentClaim } = sharedStage();

const withWill = (s: Stage, payload: string, options: Partial<ConnectOptions["will"]> = {}): ConnectOptions => ({
  will: { topic: s.name, payload: Buffer.from(payload), qos: 1, ...options },
});

claim("[v3 3.1.2-4..6 3.1.3-2 3.2.2-2..3 4.1.0-1 4.5.0-1] [v5 3.1.2-5..6 3.1.2-23 3.1.3-2 3.2.2-3 4.5.0-1]")(
  "only a persistent session continues on another broker, with its subscriptions and the messages that it has missed",
  async (s) => {
    const { pub, sub } = await s.pair(2);
    await sub.disconnect();
    for (const qos of [1, 2] as const) await pub.publish(s.name, "missed", { qos });
    const [other, again] = [await s.connect("Sub", 3, { clean: false }), await s.connect("sub", 3, { clean: false })];
    assert.deepEqual(
      [sub.connack?.sessionPresent, other.connack?.sessionPresent, again.connack?.sessionPresent],
      [false, false, s.isPersistent],
    );
    await pub.publish(s.name, "live", { qos: 0 });
    await s.gets(again, ...(s.isPersistent ? ["missed q1", "missed q2", "live q0"] : []));
    await s.gets(other);
  },
);

claim("[v3 3.1.2-6 3.1.4-3 3.2.2-1] [v5 3.1.2-4 3.1.4-4 3.2.2-2]")(
  "a clean start discards subscriptions, deliveries and packet ids",
  async (s) => {
    const { sub } = await s.pair(1);
    sub.send(publishPacket(s.name, "old", { qos: 2, messageId: 7 }));
    await sub.next("publish");
    const again = await s.connect("sub", 3, { clean: true });
    assert.equal(again.connack?.sessionPresent, false);
    await again.publish(s.name, "unheard");
    await again.subscribe(s.name);
    await again.publish(s.name, "new", { qos: 2, messageId: 7 });
    await s.gets(again, "new q1");
  },
);

claim("[v3 3.1.4-2] [v5 3.1.4-3]")(
  "a second connection ends the first on any broker, whose will precedes the new messages",
  async (s) => {
    const { sub } = await s.pair(1);
    for (const nodeId of [1, 3]) {
      const first = await s.connect("c", 1, withWill(s, "offline"));
      await (await s.connect("c", nodeId)).publish(s.name, "online");
      await s.ends(first, 0x8e);
      await s.sees(sub, "offline q1", "online q1");
    }
  },
);

claim("[v3 3.1.3-5..6] [v5 3.1.3-5..6]")(
  "short, long and empty client ids each get a session of their own",
  async (s) => {
    const ids = ["", "", "", String(s.version + 2 * Number(s.isPersistent)), s.name.padEnd(23, "azAZ09")];
    const clients = await Promise.all(
      ids.map((clientId, at) => s.connect("", 1 + (at % 2), { clientId, clean: true })),
    );
    await Promise.all(clients.map((client) => s.sees(client)));
  },
);

claim("[v5 3.1.3-7 3.2.2-16]")("an assigned client id names its session", async (s) => {
  const [first, other] = [
    await s.connect("", 1, { clientId: "", clean: true }),
    await s.connect("", 2, { clientId: "", clean: true }),
  ];
  const again = await s.connect("", 3, {
    clientId: first.connack?.properties?.assignedClientIdentifier ?? assert.fail("no id"),
  });
  assert.equal(again.connack?.sessionPresent, s.isPersistent);
  await Promise.all([s.ends(first, 0x8e), s.sees(other)]);
});

claim("[v3 3.1.3-9 3.1.4-5 3.2.2-4..5] [v5 3.1.3-8 3.1.4-2 3.1.4-6 3.2.2-6..8]")(
  "a refused CONNECT and the packets behind it have no effect",
  async (s) => {
    const { sub } = await s.pair(1);
    for (const [options, codes] of [
      [
        { clientId: "c".repeat(513), ...withWill(s, "will") },
        { 4: "0x2", 5: "0x85" },
      ],
      [
        { clientId: `${s.name}sub`, ...withWill(s, "will", { topic: DENIED }) },
        { 4: "0x5", 5: "0x87" },
      ],
    ] as const) {
      const client = s.socket();
      client.send(
        connectPacket({ protocolVersion: s.version, clean: false, ...options }),
        publishPacket(s.name, "behind"),
      );
      await s.sees(client, `connack ${codes[s.version]}`, "end");
      assert.equal(client.connack?.sessionPresent, false);
    }
    await s.gets(sub);
  },
);

persistentClaim("[v5 4.1.0-1..2]")(
  "a session expires after its connection, by the interval of CONNECT or of DISCONNECT",
  async (s) => {
    const options = { properties: { sessionExpiryInterval: 2 } };
    let client = await s.connect("c", 1, options);
    await s.sleep(3_000);
    for (const [properties, offlineMs, isPresent] of [
      [{}, 1_700, true],
      [{}, 2_300, false],
      [{ sessionExpiryInterval: 9 }, 3_000, true],
      [{ sessionExpiryInterval: 0 }, 0, false],
    ] as const) {
      await client.disconnect({ properties });
      await s.sleep(offlineMs);
      client = await s.connect("c", 2, options);
      assert.equal(client.connack?.sessionPresent, isPresent, `after ${offlineMs} ms`);
    }
  },
);

claim("[v3 3.1.2-24 4.1.0-2] [v5 3.1.2-22 3.2.2-22 4.1.0-1]")(
  "silence ends a connection with a keep-alive, and no other",
  async (s) => {
    const { sub } = await s.pair(1);
    const client = await s.connect("c", 3, { keepalive: 6, ...withWill(s, "silent") });
    await s.sleep(8_900);
    await client.ping();
    // The listener checks its connections once a second.
    await s.sleep(10_000);
    await s.ends(client, 0x8d);
    await s.gets(sub, "silent q1");
  },
);

claim("[v3 3.1.2-8..9 3.1.2-14 3.1.2-16..17] [v5 3.1.2-7..8 3.1.2-12 3.1.2-14..15]")(
  "a will has its QoS, and is retained if it says so",
  async (s) => {
    const { pub, sub } = await s.pair(2);
    for (const qos of EVERY_QOS)
      (
        await s.connect(`c${qos}`, 3, withWill(s, "gone", { topic: `${s.name}/${qos}`, qos, retain: qos === 1 }))
      ).close();
    await s.gets(sub, "gone q0", "gone q1", "gone q2");
    await pub.subscribe(`${s.name}/+`, { qos: 2 });
    await s.gets(pub, "gone q1 retain");
  },
);

claim("[v3 3.1.2-10 3.1.2-12 3.14.4-3] [v5 3.1.2-10 3.14.4-3]")(
  "a will is sent once, and not after a valid DISCONNECT",
  async (s) => {
    const { sub } = await s.pair(1);
    for (const [role, head] of [
      ["valid", 0xe0],
      ["malformed", 0xe1],
    ] as const) {
      const client = await s.connect(role, 3, withWill(s, role));
      client.send(Buffer.of(head, 0));
      await client.ended();
      (await s.connect(role, 1)).close();
      await s.connect(role, 1, { clean: true });
    }
    await s.gets(sub, "malformed q1");
  },
);

persistentClaim("[v5 3.1.2-8 3.1.3-9]")(
  "a will waits for its delay or the end of its session, and a return cancels it",
  async (s) => {
    const { sub } = await s.pair(1);
    const properties = { willDelayInterval: 5, messageExpiryInterval: 3 };
    const leaving: RawClient[] = [];
    for (const [role, sessionExpiryInterval] of Object.entries({
      transient: 0,
      expired: 2,
      delayed: 60,
      returned: 60,
      replaced: 60,
      cleaned: 60,
    })) {
      const client = await s.connect(role, 3, {
        ...withWill(s, role, { properties }),
        properties: { sessionExpiryInterval },
      });
      if (role !== "replaced") leaving.push(client);
    }
    const { scenario } = s.mqtt;
    const [startMs, seconds] = [scenario.nowMs, {} as Record<string, number>];
    sub.onPacket = (packet) => {
      if (packet.cmd === "publish") seconds[String(packet.payload)] = Math.floor((scenario.nowMs - startMs) / 1_000);
      return false;
    };
    for (const client of leaving) client.close();
    await Promise.all([
      s.connect("returned", 1),
      s.connect("replaced", 1),
      s.connect("cleaned", 1, { clean: true }),
      s.sleep(7_000),
    ]);
    assert.deepEqual(seconds, { transient: 0, cleaned: 0, expired: 2, delayed: 5 });
    for (const will of await s.messages(sub)) assert.deepEqual(will.properties, { messageExpiryInterval: 3 });
  },
);

// This claim is the last, because it stops brokers.
claim("[v3 4.8.0-2]")(
  "a message that the cluster cannot store ends its connection without an acknowledgement",
  async (s) => {
    const client = await s.connect("c", 1);
    await s.sleep();
    for (const nodeId of [2, 3]) s.mqtt.broker(nodeId).process?.die();
    await assert.rejects(client.publish(s.name, "x"), /the connection has ended/);
  },
);
