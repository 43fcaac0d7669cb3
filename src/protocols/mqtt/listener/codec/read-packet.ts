/**
 * Parses the packets of clients, and checks every rule that needs no state. Each function throws MqttRefusal.
 *
 * The codec is written here because `mqtt-packet` accepts invalid strings and reorders user properties. That library is
 * the oracle of the tests. A payload that claims to be UTF-8 is not checked: the check is optional, and would cost a
 * pass over each payload.
 */

import { ownCopy } from "../../../../base/own-buffer.ts";
import { shown } from "../../../../base/shown.ts";
import { type MessageProperties, NO_PROPERTIES, type Qos } from "../../model/message.ts";
import { filterProblem, isShared, nameProblem } from "../../model/names.ts";
import type { SubscriptionRequest } from "../../model/subscription.ts";
import { Code, MqttRefusal, malformed, protocolError } from "../reason-codes.ts";
import { type FieldReader, hex } from "./fields.ts";
import {
  type Ack,
  type ClientPacket,
  type Connect,
  type Dialect,
  type Disconnect,
  Head,
  type Publish,
  type Subscribe,
  type Unsubscribe,
  type Version,
} from "./packets.ts";
import { checkRoom, type Place, type Properties, readProperties } from "./properties.ts";

const ConnectFlag = {
  reserved: 0x01,
  cleanStart: 0x02,
  will: 0x04,
  willQos: 0x18,
  willRetain: 0x20,
  password: 0x40,
  user: 0x80,
} as const;
const RETAIN_HANDLING = ["always", "if new", "never"] as const;
const PINGREQ = { kind: "pingreq" } as const;

const PUBACK_CODES = [0x00, 0x10, 0x80, 0x83, 0x87, 0x90, 0x91, 0x97, 0x99];
const PUBREL_CODES = [0x00, 0x92];
const DISCONNECT_CODES = [0x00, 0x04, 0x80, 0x81, 0x82, 0x83, 0x90, 0x93, 0x94, 0x95, 0x96, 0x97, 0x98, 0x99];

/**
 * By protocol name and level. Mosquitto's bridges add 0x80 to the level; with MQTT 5 they use subscription options.
 *
 * A bridge's subscriptions get No Local and Retain As Published, so sessions need not know the dialect. MQTT 3.1 may
 * have a long client id, and gets 0x80 for a denied subscription: its clients accept the code, and a silent denial is
 * hard to find.
 */
const DIALECTS: ReadonlyMap<string, Dialect> = new Map([
  ["MQIsdp 0x03", { version: 4, isMqtt31: true, isBridge: false }],
  ["MQIsdp 0x83", { version: 4, isMqtt31: true, isBridge: true }],
  ["MQTT 0x04", { version: 4, isMqtt31: false, isBridge: false }],
  ["MQTT 0x84", { version: 4, isMqtt31: false, isBridge: true }],
  ["MQTT 0x05", { version: 5, isMqtt31: false, isBridge: false }],
]);

/** Reads the beginning of CONNECT. */
export function readDialect(fields: FieldReader): Dialect {
  const name = fields.text();
  const level = fields.byte();
  const dialect = DIALECTS.get(`${name} ${hex(level)}`);
  if (dialect !== undefined) return dialect;
  if (name !== "MQTT" && name !== "MQIsdp")
    throw malformed(`CONNECT names the protocol ${shown(name)} instead of MQTT`);
  throw new MqttRefusal(
    Code.unsupportedVersion,
    "unsupported",
    `the client uses ${name} with the protocol level ${level}; set it to MQTT 3.1, 3.1.1 or 5`,
  );
}

/** Reads the rest of CONNECT. */
export function readConnect(fields: FieldReader, dialect: Dialect): Connect {
  const { version, isMqtt31 } = dialect;
  const flags = fields.byte();
  const has = (flag: number): boolean => (flags & flag) !== 0;
  // MQTT 3.1 lets the packet end before a user name or a password that its flags announce.
  const hasField = (flag: number): boolean => has(flag) && !(isMqtt31 && fields.remaining === 0);
  if (!isMqtt31 && has(ConnectFlag.reserved)) throw malformed("CONNECT has its reserved flag set");
  if (!isMqtt31 && !has(ConnectFlag.will) && has(ConnectFlag.willQos | ConnectFlag.willRetain))
    throw malformed("CONNECT has the flags of a will, but no will");
  if (version === 4 && has(ConnectFlag.password) && !has(ConnectFlag.user))
    throw malformed("a password needs a user name in MQTT 3.1.1");
  const keepAliveSeconds = fields.uint16();
  const properties = propertiesOf(fields, version, "CONNECT");
  const {
    receiveMax = 0xffff,
    packetBytesMax = Number.POSITIVE_INFINITY,
    aliasMax = 0,
    wantsProblems = true,
    authenticationMethod,
  } = properties;
  if (receiveMax === 0 || packetBytesMax === 0)
    throw protocolError("Receive Maximum and Maximum Packet Size must not be 0");
  if (properties.authenticationData !== undefined && authenticationMethod === undefined)
    throw protocolError("Authentication Data needs a method");
  const cleanStart = has(ConnectFlag.cleanStart);
  return {
    kind: "connect",
    dialect,
    cleanStart,
    keepAliveSeconds,
    receiveMax,
    packetBytesMax,
    aliasMax,
    wantsProblems,
    authenticationMethod,
    sessionExpirySeconds:
      version === 4 && !cleanStart ? Number.POSITIVE_INFINITY : (properties.sessionExpirySeconds ?? 0),
    clientId: fields.text(),
    will: has(ConnectFlag.will) ? readWill(fields, version, flags) : undefined,
    user: hasField(ConnectFlag.user) ? fields.text() : "",
    password: hasField(ConnectFlag.password) ? fields.binary().toString() : "",
  };
}

function readWill(fields: FieldReader, version: Version, flags: number): Connect["will"] {
  const qos = qosOf(flags >> 3);
  const { willDelaySeconds = 0, ...rest } = propertiesOf(fields, version, "a will");
  const properties = messageProperties(
    rest.correlationData === undefined ? rest : { ...rest, correlationData: ownCopy(rest.correlationData) },
  );
  const name = fields.text();
  checkName(name);
  const message = {
    name,
    payload: ownCopy(fields.binary()),
    qos,
    retain: (flags & ConnectFlag.willRetain) !== 0,
    properties,
  };
  return { message, delayMs: willDelaySeconds * 1_000 };
}

/**
 * Clears the flags that mean nothing in a packet. MQTT 3.1 sets DUP on any repeated packet, and ignores the flags that
 * a packet does not use.
 */
function withoutUnusedFlags(head: number): number {
  const type = head & 0xf0;
  if (type === Head.publish) return head & ~0x08;
  return [Head.pubrel, Head.subscribe, Head.unsubscribe].find((each) => (each & 0xf0) === type) ?? type;
}

/** Reads any packet after CONNECT. */
export function readPacket(firstByte: number, fields: FieldReader, dialect: Dialect): ClientPacket {
  const { version } = dialect;
  const head = dialect.isMqtt31 ? withoutUnusedFlags(firstByte) : firstByte;
  if ((head & 0xf0) === Head.publish) return readPublish(head, fields, version);
  switch (head) {
    case Head.puback:
      return readAck("puback", PUBACK_CODES, fields, version);
    case Head.pubrec:
      return readAck("pubrec", PUBACK_CODES, fields, version);
    case Head.pubrel:
      return readAck("pubrel", PUBREL_CODES, fields, version);
    case Head.pubcomp:
      return readAck("pubcomp", PUBREL_CODES, fields, version);
    case Head.subscribe:
      return readSubscribe(fields, dialect);
    case Head.unsubscribe:
      return readUnsubscribe(fields, version);
    case Head.pingreq:
      return PINGREQ;
    case Head.disconnect:
      return readDisconnect(fields, version);
    default: {
      const name = Object.entries(Head).find(([, each]) => each === head)?.[0];
      throw name === undefined
        ? malformed(`no packet begins with ${hex(head)}`)
        : protocolError(`a connected client must not send ${name.toUpperCase()}`);
    }
  }
}

function readPublish(head: number, fields: FieldReader, version: Version): Publish {
  const qos = qosOf(head >> 1);
  if (qos === 0 && (head & 0x08) !== 0) throw malformed("a message with QoS 0 has the flag DUP");
  const name = fields.text();
  const packetId = qos === 0 ? 0 : readPacketId(fields);
  const given = propertiesOf(fields, version, "PUBLISH");
  const { alias } = given;
  if (name !== "") checkName(name);
  else if (alias === undefined) throw protocolError("PUBLISH has neither a topic name nor an alias");
  const properties = given === NO_PROPERTIES ? given : messageProperties(given);
  return {
    kind: "publish",
    message: { name, payload: fields.binary(fields.remaining), qos, retain: (head & 1) !== 0, properties },
    packetId,
    alias,
  };
}

function messageProperties({ alias: _, ...properties }: Properties): MessageProperties {
  const { identifiers, responseName } = properties;
  if (identifiers !== undefined) throw protocolError("the PUBLISH of a client must not have a Subscription Identifier");
  const problem = responseName === undefined ? undefined : nameProblem(responseName);
  if (problem !== undefined) throw protocolError(`the Response Topic ${shown(responseName)} ${problem}`);
  return Object.keys(properties).length === 0 ? NO_PROPERTIES : properties;
}

function readAck(kind: Ack["kind"], codes: readonly number[], fields: FieldReader, version: Version): Ack {
  const packetId = readPacketId(fields);
  const code = readCode(kind, codes, fields, version);
  if (fields.remaining > 0) propertiesOf(fields, version, "an acknowledgement");
  return { kind, packetId, code };
}

function readDisconnect(fields: FieldReader, version: Version): Disconnect {
  const code = readCode("disconnect", DISCONNECT_CODES, fields, version);
  const properties = fields.remaining > 0 ? propertiesOf(fields, version, "DISCONNECT") : undefined;
  return { kind: "disconnect", code, sessionExpirySeconds: properties?.sessionExpirySeconds };
}

function readSubscribe(fields: FieldReader, { version, isBridge }: Dialect): Subscribe {
  const packetId = readPacketId(fields);
  const identifier = propertiesOf(fields, version, "SUBSCRIBE").identifiers?.[0];
  if (identifier === 0) throw protocolError("a Subscription Identifier must not be 0");
  const requests = readFilters(fields, (filter): SubscriptionRequest => {
    const options = fields.byte();
    if (options > (version === 5 ? 0x3f : 0x03))
      throw malformed(`the options of ${shown(filter)} have reserved bits set`);
    const noLocal = (options & 0x04) !== 0;
    const sendsRetained = RETAIN_HANDLING[options >> 4];
    if (sendsRetained === undefined || (options & 3) === 3)
      throw protocolError("the QoS and the Retain Handling of a subscription must be 0, 1 or 2");
    if (noLocal && isShared(filter)) throw protocolError("a shared subscription cannot have the option No Local");
    return {
      filter,
      qos: qosOf(options),
      noLocal: noLocal || (isBridge && !isShared(filter)),
      retainAsPublished: isBridge || (options & 0x08) !== 0,
      sendsRetained,
      identifier: identifier ?? 0,
    };
  });
  return { kind: "subscribe", packetId, requests };
}

function readUnsubscribe(fields: FieldReader, version: Version): Unsubscribe {
  const packetId = readPacketId(fields);
  propertiesOf(fields, version, "UNSUBSCRIBE");
  return { kind: "unsubscribe", packetId, filters: readFilters(fields, (filter) => filter) };
}

function readFilters<Item>(fields: FieldReader, itemOf: (filter: string) => Item): Item[] {
  if (fields.remaining === 0) throw protocolError("SUBSCRIBE and UNSUBSCRIBE need at least one filter");
  const items: Item[] = [];
  while (fields.remaining > 0) {
    checkRoom(items, "filters");
    const filter = fields.text();
    const problem = filterProblem(filter);
    if (problem !== undefined) throw malformed(`the filter ${shown(filter)} ${problem}`);
    items.push(itemOf(filter));
  }
  return items;
}

const propertiesOf = (fields: FieldReader, version: Version, place: Place): Properties =>
  version === 5 ? readProperties(fields, place) : NO_PROPERTIES;

function readCode(kind: string, codes: readonly number[], fields: FieldReader, version: Version): number {
  if (version === 4 || fields.remaining === 0) return Code.success;
  const code = fields.byte();
  if (!codes.includes(code))
    throw protocolError(`the ${kind.toUpperCase()} of a client cannot have the reason code ${hex(code)}`);
  return code;
}

function readPacketId(fields: FieldReader): number {
  const packetId = fields.uint16();
  if (packetId === 0) throw protocolError("a packet id must not be 0");
  return packetId;
}

function qosOf(bits: number): Qos {
  if ((bits & 3) === 3) throw malformed("a QoS must be 0, 1 or 2");
  return (bits & 3) as Qos;
}

function checkName(name: string): void {
  const problem = nameProblem(name);
  if (problem !== undefined)
    throw new MqttRefusal(Code.invalidName, "malformed", `the topic name ${shown(name)} ${problem}`);
}
