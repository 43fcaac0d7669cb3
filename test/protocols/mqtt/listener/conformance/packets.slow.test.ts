import assert from "node:assert/strict";
import { connectPacket, publishPacket, type RawClient } from "../../support/raw-client.ts";
import { DENIED, type Stage, sharedStage } from "./stage.ts";

const { claim } = sharedStage();

/**
 * A number is a byte, a string has one byte for each character behind its length, and a list holds properties, which
 * MQTT 3.1.1 leaves out.
 */
type Field = number | string | Field[];

function encode(version: number, field: Field): number[] {
  if (typeof field === "number") return [field];
  if (typeof field === "string") return [0, field.length, ...Buffer.from(field, "latin1")];
  const bytes = field.flatMap((each) => encode(version, each));
  return version === 5 ? [bytes.length, ...bytes] : [];
}

/** Encodes a short packet, however invalid. */
function packet({ version }: Stage, [head, ...fields]: Field[]): Buffer {
  const bytes = fields.flatMap((field) => encode(version, field));
  return Buffer.of(Number(head), bytes.length, ...bytes);
}

function recorded(client: RawClient): () => Buffer {
  const chunks: Buffer[] = [];
  client.socket.on("data", (chunk: Buffer) => chunks.push(chunk));
  return () => Buffer.concat(chunks.splice(0));
}

const [MALFORMED, PROTOCOL_ERROR] = [0x81, 0x82];
const [SURROGATE, OVERLONG] = ["\xed\xa0\x80", "\xc0\xaf"];
const publish = (name: string, ...properties: Field[]): Field[] => [0x30, name, properties];
const subscribe = (filter: string, options = 0): Field[] => [0x82, 0, 1, [], filter, options];
const unsubscribe = (filter: string): Field[] => [0xa2, 0, 1, [], filter];

const INVALID_PACKETS: [citations: string, what: string, code: number, ...packets: Field[][]][] = [
  [
    "[v3 1.5.3-1 3.3.2-1] [v5 1.5.4-1 3.3.2-1]",
    "a name that is missing or no UTF-8",
    MALFORMED,
    [0x30],
    publish(SURROGATE),
    publish(OVERLONG),
  ],
  [
    "[v3 3.8.3-1 3.10.3-1] [v5 3.8.3-1 3.10.3-1]",
    "a filter that is no UTF-8",
    MALFORMED,
    subscribe(SURROGATE),
    unsubscribe(OVERLONG),
  ],
  ["[v3 1.5.3-2 4.7.3-2] [v5 1.5.4-2 4.7.3-2]", "NUL in a string", MALFORMED, publish("a\0"), subscribe("a\0")],
  [
    "[v5 1.5.7-1]",
    "a user property that is no UTF-8",
    MALFORMED,
    publish("a", 0x26, SURROGATE, "v"),
    publish("a", 0x26, "k", SURROGATE),
  ],
  [
    "[v5 3.3.2-13 3.3.2-19]",
    "a response name or content type that is no UTF-8",
    MALFORMED,
    publish("a", 8, SURROGATE),
    publish("a", 3, SURROGATE),
  ],
  [
    "[v5 1.5.5-1 2.2.2-1]",
    "a padded or missing length of the properties",
    MALFORMED,
    [0x30, "a", 0x80, 0],
    [0x30, "a"],
  ],
  ["[v3 2.2.2-1..2] [v5 2.1.3-1]", "a reserved flag", MALFORMED, [0x41, 0, 1], [0x52, 0, 1], [0x74, 0, 1], [0xc8]],
  ["[v3 3.6.1-1] [v5 3.6.1-1]", "PUBREL with other flags", MALFORMED, [0x60, 0, 1], [0x6a, 0, 1]],
  [
    "[v3 3.8.1-1 3.10.1-1] [v5 3.8.1-1 3.10.1-1]",
    "SUBSCRIBE or UNSUBSCRIBE with other flags",
    MALFORMED,
    [0x80, 0, 1, [], "a", 0],
    [0xa3, 0, 1, [], "a"],
  ],
  ["[v3 3.14.1-1] [v5 3.14.1-1 3.15.1-1]", "DISCONNECT or AUTH with flags", MALFORMED, [0xe1], [0xf1]],
  [
    "[v3 2.3.1-1] [v5 2.2.1-3]",
    "the packet id 0",
    PROTOCOL_ERROR,
    [0x32, "a", 0, 0, []],
    [0x82, 0, 0, [], "a", 0],
    [0xa2, 0, 0, [], "a"],
  ],
  [
    "[v3 3.3.1-2 3.3.1-4] [v5 3.3.1-2 3.3.1-4]",
    "QoS 0 with DUP, or QoS 3",
    MALFORMED,
    [0x38, "a", []],
    [0x36, "a", 0, 1, []],
  ],
  ["[v3 3.3.2-2 4.7.1-1] [v5 3.3.2-2 4.7.0-1]", "a wildcard in a name", 0x90, publish("a/+"), publish("a#")],
  ["[v5 3.3.2-14]", "a wildcard in a response name", PROTOCOL_ERROR, publish("a", 8, "b/#")],
  ["[v5 3.3.2-8..9 3.2.2-17]", "an alias out of range", 0x94, publish("a", 0x23, 0, 0), publish("a", 0x23, 0, 65)],
  ["[v5 3.3.4-6]", "a subscription identifier in a message", PROTOCOL_ERROR, publish("a", 0x0b, 1)],
  [
    "[v3 3.8.3-3 3.10.3-2] [v5 3.8.3-2 3.10.3-2]",
    "a request without filters",
    PROTOCOL_ERROR,
    [0x82, 0, 1, []],
    [0xa2, 0, 1, []],
  ],
  ["[v3 3.8.3-4] [v5 3.8.3-5]", "a reserved option", MALFORMED, subscribe("a", 0x40), subscribe("a", 0x80)],
  [
    "[v3 3.8.3-4] [v5 3.8.3-4]",
    "an impossible option",
    PROTOCOL_ERROR,
    subscribe("a", 3),
    subscribe("a", 0x30),
    subscribe("$share/g/a", 4),
  ],
  [
    "[v3 4.7.1-2..3] [v5 4.7.1-1..2]",
    "a misplaced wildcard",
    MALFORMED,
    ...["a#", "#/a", "a+", "a/+b"].map((filter) => subscribe(filter)),
  ],
  ["[v3 4.7.3-1] [v5 4.7.3-1]", "an empty name", PROTOCOL_ERROR, publish("")],
  ["[v3 4.7.3-1] [v5 4.7.3-1]", "an empty filter", MALFORMED, subscribe(""), unsubscribe("")],
  [
    "[v5 4.8.2-1..2]",
    "an invalid shared filter",
    MALFORMED,
    ...["/a", "+/a", "g#/a", "g", "g/"].map((rest) => subscribe(`$share/${rest}`)),
  ],
  [
    "[v3 4.8.0-1] [v5 4.12.0-7 4.13.1-1 4.13.2-1 3.14.4-1..2]",
    "AUTH or a server's packet",
    PROTOCOL_ERROR,
    [0xf0],
    [0xd0],
    [0x20, 0, 0, []],
  ],
];

for (const [citations, what, code, ...packets] of INVALID_PACKETS) {
  claim(citations)(`${what} ends the connection`, async (s) => {
    const refused = async (fields: Field[], at: number): Promise<void> => {
      const client = await s.connect(`c${at}`, 1);
      client.send(packet(s, fields), { cmd: "pingreq" });
      await s.ends(client, code);
    };
    await Promise.all(packets.map(refused));
  });
}

/** Each case has the flags and the payload. */
const INVALID_CONNECTS: [citations: string, what: string, ...cases: Field[][]][] = [
  ["[v3 3.1.2-3 3.1.4-1 3.2.2-6] [v5 3.1.2-3 3.1.4-1 3.14.0-1]", "the reserved flag", [0x03, "c"]],
  ["[v3 3.1.2-9] [v5 3.1.2-9]", "an incomplete will", [0x06, "c"], [0x06, "c", [], "w"]],
  [
    "[v3 3.1.2-11 3.1.2-13 3.1.2-15] [v5 3.1.2-11 3.1.2-13]",
    "parts of an unannounced will",
    [0x0a, "c"],
    [0x22, "c"],
    [0x02, "c", [], "w", "x"],
  ],
  ["[v3 3.1.2-14] [v5 3.1.2-12]", "a will of QoS 3", [0x1e, "c", [], "w", "x"]],
  ["[v3 3.1.2-18..19] [v5 3.1.2-16..17]", "a wrong flag for the user", [0x02, "c", "u"], [0x82, "c"]],
  ["[v3 3.1.2-20..21] [v5 3.1.2-18..19]", "a wrong flag for the password", [0x82, "c", "u", "p"], [0xc2, "c", "u"]],
  ["[v3 3.1.2-22]", "a password but no user", [0x42, "c", "p"]],
  ["[v3 3.1.3-3..4] [v5 3.1.3-3..4]", "a client id that is missing or no UTF-8", [0x02], [0x02, SURROGATE]],
  [
    "[v3 3.1.3-10..11] [v5 3.1.3-11..12]",
    "a will's name or a user that is no UTF-8",
    [0x06, "c", [], SURROGATE, "x"],
    [0x82, "c", SURROGATE],
  ],
];

for (const [citations, what, ...cases] of INVALID_CONNECTS) {
  claim(citations)(`a CONNECT with ${what} is refused`, async (s) => {
    for (const [flags = 0, ...payload] of cases) {
      const client = s.socket();
      client.send(packet(s, [0x10, "MQTT", s.version, flags, 0, 0, [], ...payload]));
      await s.ends(client, MALFORMED, "connack");
    }
  });
}

claim("[v3 3.1.0-1 3.1.2-1..2] [v5 3.1.0-1 3.1.2-1..2]")(
  "a connection must begin with the CONNECT of a known protocol",
  async (s) => {
    const [early, foreign, future] = [s.socket(), s.socket(), s.socket(1, 4)];
    early.send({ cmd: "pingreq" });
    foreign.send(packet(s, [0x10, "MQTX", s.version, 2, 0, 0, [], "c"]));
    future.send(packet(s, [0x10, "MQTT", 6, 2, 0, 0, [], "c"]));
    await Promise.all([s.sees(early, "end"), s.sees(foreign, "end"), s.sees(future, "connack 0x1", "end")]);
  },
);

claim("[v3 3.1.0-2] [v5 3.1.0-2 3.2.0-2]")(
  "a second CONNECT ends the connection without a second CONNACK",
  async (s) => {
    const client = await s.connect("c", 1);
    client.send(connectPacket({ protocolVersion: s.version }));
    await s.ends(client, PROTOCOL_ERROR);
  },
);

claim("[v3 3.1.3-7..8]")("a persistent session needs a client id", async (s) => {
  const client = s.socket();
  client.send(packet(s, [0x10, "MQTT", 4, 0, 0, 0, ""]));
  await s.sees(client, "connack 0x2", "end");
});

claim("[v3 3.1.3-1 3.1.4-4 3.2.0-1 3.12.4-1 7.0.0-2 7.1.1-1] [v5 3.1.3-1 3.1.4-5 3.2.0-1 3.2.2-1 3.12.4-1 4.2.0-1]")(
  "a stream of single bytes with every field of CONNECT is served, beginning with CONNACK",
  async (s) => {
    const [{ sub }, client] = [await s.pair(0), s.socket(3)];
    const taken = recorded(client);
    const connect = packet(s, [
      0x10,
      "MQTT",
      s.version,
      0xc6,
      0,
      0,
      [],
      s.name,
      [],
      `${s.name}/will`,
      "gone",
      "user",
      "\xff\0",
    ]);
    for (const byte of connect.subarray(0, -1)) {
      client.send(Buffer.of(byte));
      await s.sleep(5);
    }
    client.send(connect.subarray(-1), { cmd: "pingreq" }, packet(s, subscribe("a")));
    await s.sees(client, "connack", "pingresp", "suback 1 0x0");
    assert.deepEqual(taken().subarray(2, 4), Buffer.of(0, 0));
    client.close();
    await s.gets(sub, "gone q0");
  },
);

claim("[v3 2.2.2-1 2.3.1-5 3.3.1-2 4.3.1-1] [v5 1.5.5-1 2.1.3-1 2.2.1-2 2.2.2-1 3.3.1-2 4.3.1-1]")(
  "the broker's packets have no spare bit",
  async (s) => {
    const { pub, sub } = await s.pair();
    const taken = recorded(sub);
    await sub.subscribe(s.name, { qos: 0 });
    assert.deepEqual(taken(), packet(s, [0x90, 0, 1, [], 0]));
    await sub.publish("a", "", { qos: 2 });
    assert.deepEqual(taken(), Buffer.of(0x50, 2, 0, 2, 0x70, 2, 0, 2));
    const start = packet(s, publish(s.name)).subarray(2);
    for (const [length = 0, ...encoded] of [
      [127, 0x7f],
      [128, 0x80, 1],
      [16_383, 0xff, 0x7f],
      [16_384, 0x80, 0x80, 1],
    ]) {
      const payload = Buffer.alloc(length - start.length, "x");
      await pub.publish(s.name, payload, { dup: true });
      await sub.receive();
      assert.deepEqual(taken(), Buffer.concat([Buffer.of(0x30, ...encoded), start, payload]));
    }
  },
);

claim("[v5 3.1.3-10 3.3.2-17..18]")(
  "user properties of messages and wills keep their order, repetitions and empty strings",
  async (s) => {
    const { pub, sub } = await s.pair(0);
    const [taken, dying] = [recorded(sub), s.socket(3)];
    const properties = ["b=1", "a=", "mqtt-qos=2", "b=1", "=x", "2=y", "quire-key=k", "1=z"].flatMap((pair) => [
      0x26,
      ...pair.split("="),
    ]);
    pub.send(packet(s, [0x34, s.name, 0, 1, properties]));
    dying.send(packet(s, [0x10, "MQTT", 5, 0x0e, 0, 0, [], "", properties, s.name, ""]), {
      cmd: "disconnect",
      reasonCode: 4,
    });
    await s.sleep();
    const expected = packet(s, publish(s.name, ...properties));
    assert.deepEqual(taken(), Buffer.concat([expected, expected]));
  },
);

claim("[v5 3.2.2-15]")("a packet above mqtt.packetBytesMax ends the connection", async (s) => {
  const client = await s.connect("c", 1);
  // A stored session needs room for the headers of a record.
  const room = 2 ** 21 - `${s.name}c`.length - (client.connack?.properties?.maximumPacketSize ?? 0);
  assert.ok(room === 0 || room === 5 * 1_024, `the announced size leaves ${room} bytes`);
  client.send(Buffer.of(0x30, 0xfd, 0xff, 0x7f));
  await s.ends(client, 0x95);
});

claim("[v5 3.1.2-29 3.4.2-1..3 3.5.2-1..3 3.6.2-1..3 3.7.2-1..3 3.9.2-1..2 3.11.2-1..2 3.14.2-1..4]")(
  "a failure has a code of its packet, and a text only if the client wants it and has room",
  async (s) => {
    for (const [properties, explained] of [
      [{}, ["puback", "pubrec", "suback", "disconnect"]],
      [{ requestProblemInformation: false }, ["disconnect"]],
      [{ maximumPacketSize: 20 }, []],
    ] as const) {
      const client = await s.connect("c", 1, { properties });
      const found: string[] = [];
      client.onPacket = (each) => {
        if ("properties" in each) found.push(`${each.cmd} ${Object.keys(each.properties ?? {})}`);
        return false;
      };
      assert.deepEqual([await client.publish(DENIED, ""), await client.publish(DENIED, "", { qos: 2 })], [0x87, 0x87]);
      assert.deepEqual([await client.subscribe(DENIED), await client.unsubscribe(DENIED)], [0x80, 0x11]);
      client.send({ cmd: "pubrec", messageId: 8 }, { cmd: "pubrel", messageId: 9 });
      await s.sees(client, "pubrel 8 0x92", s.isPersistent ? "pubcomp 9" : "pubcomp 9 0x92");
      client.send(publishPacket(DENIED, ""));
      await s.ends(client, 0x87);
      assert.deepEqual(
        found,
        explained.map((kind) => `${kind} reasonString`),
      );
    }
  },
);

claim("[v5 1.5.4-1]")(
  "the text of a SUBACK is cut between characters, so that the length of its properties has one byte",
  async (s) => {
    const client = await s.connect("c", 1);
    for (const topic of [DENIED, ...["", "a", "aa"].map((shift) => `$${shift}${"€".repeat(60)}`)]) {
      client.send({ cmd: "subscribe", messageId: 1, subscriptions: [{ topic, qos: 0 }] });
      const text = (await client.next("suback")).properties?.reasonString ?? "";
      assert.match(text, /^[^;\ufffd]*guest[^;\ufffd]*$/);
      assert.ok(3 + Buffer.byteLength(text) < 128, text);
    }
  },
);

claim("[v5 3.2.2-19..20 4.12.0-1]")("an authentication method is refused, with a text if it fits", async (s) => {
  for (const maximumPacketSize of [20, 500]) {
    const client = s.socket();
    client.send(connectPacket({ properties: { authenticationMethod: "SCRAM-SHA-1", maximumPacketSize } }));
    await s.ends(client, 0x8c, "connack");
    assert.deepEqual(Object.keys(client.connack?.properties ?? {}), maximumPacketSize === 20 ? [] : ["reasonString"]);
  }
});

claim("[v5 3.1.2-28 4.12.0-6]")("CONNACK has only the broker's limits, and no AUTH comes", async (s) => {
  const client = await s.connect("c", 1, { properties: { requestResponseInformation: false } });
  assert.deepEqual(Object.keys(client.connack?.properties ?? {}).sort(), [
    "maximumPacketSize",
    "receiveMaximum",
    "topicAliasMaximum",
  ]);
  await s.sees(client);
});
