import { generate, type Packet } from "mqtt-packet";
import { MIB } from "../../../../../src/base/limits.ts";
import { PacketReader } from "../../../../../src/protocols/mqtt/listener/codec/packet-reader.ts";
import type { ClientPacket, Version } from "../../../../../src/protocols/mqtt/listener/codec/packets.ts";
import { connectPacket, publishPacket } from "../../support/raw-client.ts";

/** All properties of a message, in the words of `mqtt-packet`. */
export const PROPERTIES = {
  payloadFormatIndicator: true,
  messageExpiryInterval: 7,
  contentType: "é",
  responseTopic: "r",
  correlationData: Buffer.of(0, 255),
  userProperties: { a: ["1", "2"] },
};

/** A packet of each kind, from CONNECT to DISCONNECT. */
export function conversation(protocolVersion: Version): Buffer[] {
  const packets: Packet[] = [
    connectPacket({
      ...{ protocolVersion, clientId: "c", clean: false, keepalive: 300, username: "u", password: Buffer.from("p") },
      will: {
        topic: "w",
        payload: Buffer.from("gone"),
        qos: 2,
        retain: true,
        properties: { ...PROPERTIES, willDelayInterval: 3 },
      },
      properties: {
        sessionExpiryInterval: 9,
        receiveMaximum: 5,
        maximumPacketSize: 999,
        topicAliasMaximum: 2,
        requestProblemInformation: false,
      },
    }),
    publishPacket("a", "x", { qos: 2, messageId: 258, retain: true, properties: { ...PROPERTIES, topicAlias: 1 } }),
    {
      cmd: "subscribe",
      messageId: 3,
      subscriptions: [{ topic: "a/+/#", qos: 1, nl: true, rap: true, rh: 1 }],
      properties: { subscriptionIdentifier: 20_000 },
    },
    { cmd: "unsubscribe", messageId: 4, unsubscriptions: ["a", "$share/g/#"] },
    { cmd: "puback", messageId: 5, reasonCode: 0x87, properties: { reasonString: "no" } },
    ...(["pubrec", "pubrel", "pubcomp"] as const).map((cmd) => ({ cmd, messageId: 258 })),
    { cmd: "pingreq" },
    { cmd: "disconnect", reasonCode: 4, properties: { sessionExpiryInterval: 1 } },
  ];
  return packets.map((packet) => generate(packet, { protocolVersion }));
}

export function readAll(bytes: Buffer, chunkBytes = bytes.length): ClientPacket[] {
  const reader = new PacketReader(MIB);
  const packets: ClientPacket[] = [];
  for (let at = 0; at < bytes.length; at += chunkBytes) {
    reader.add(bytes.subarray(at, at + chunkBytes));
    for (let packet = reader.next(); packet !== undefined; packet = reader.next()) packets.push(packet);
  }
  return packets;
}
