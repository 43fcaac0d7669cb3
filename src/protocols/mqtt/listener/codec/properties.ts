/** The properties of MQTT 5. Those of a message have the names of `MessageProperties`. */
import { unreachable } from "../../../../base/assert.ts";
import { NO_PROPERTIES, type UserProperty } from "../../model/message.ts";
import { packetLimits } from "../packet-limits.ts";
import { Code, MqttRefusal, malformed, protocolError } from "../reason-codes.ts";
import { type FieldReader, hex, varintBytes, writeVarint } from "./fields.ts";

interface Values {
  flag: boolean;
  uint16: number;
  uint32: number;
  text: string;
  binary: Buffer;
  varints: readonly number[];
  pairs: readonly UserProperty[];
}

export type Place =
  "CONNECT" | "a will" | "PUBLISH" | "an acknowledgement" | "SUBSCRIBE" | "UNSUBSCRIBE" | "DISCONNECT";

/** @param places where a client may send the property */
const row = <Type extends keyof Values>(id: number, type: Type, ...places: Place[]) => ({ id, type, places });

const TABLE = {
  isUtf8: row(0x01, "flag", "PUBLISH", "a will"),
  expirySeconds: row(0x02, "uint32", "PUBLISH", "a will"),
  contentType: row(0x03, "text", "PUBLISH", "a will"),
  responseName: row(0x08, "text", "PUBLISH", "a will"),
  correlationData: row(0x09, "binary", "PUBLISH", "a will"),
  identifiers: row(0x0b, "varints", "SUBSCRIBE", "PUBLISH"),
  sessionExpirySeconds: row(0x11, "uint32", "CONNECT", "DISCONNECT"),
  assignedClientId: row(0x12, "text"),
  keepAliveSeconds: row(0x13, "uint16"),
  authenticationMethod: row(0x15, "text", "CONNECT"),
  authenticationData: row(0x16, "binary", "CONNECT"),
  wantsProblems: row(0x17, "flag", "CONNECT"),
  willDelaySeconds: row(0x18, "uint32", "a will"),
  wantsResponseInformation: row(0x19, "flag", "CONNECT"),
  serverReference: row(0x1c, "text", "DISCONNECT"),
  reason: row(0x1f, "text", "an acknowledgement", "DISCONNECT"),
  receiveMax: row(0x21, "uint16", "CONNECT"),
  aliasMax: row(0x22, "uint16", "CONNECT"),
  alias: row(0x23, "uint16", "PUBLISH"),
  user: row(
    0x26,
    "pairs",
    "CONNECT",
    "a will",
    "PUBLISH",
    "an acknowledgement",
    "SUBSCRIBE",
    "UNSUBSCRIBE",
    "DISCONNECT",
  ),
  packetBytesMax: row(0x27, "uint32", "CONNECT"),
};

type Name = keyof typeof TABLE;
export type Properties = { readonly [Each in Name]?: Values[(typeof TABLE)[Each]["type"]] | undefined };

const BY_ID = new Map(Object.entries(TABLE).map(([name, each]) => [each.id, { ...each, name }]));

export function checkRoom(list: readonly unknown[], items: string): void {
  const { listItems } = packetLimits;
  if (list.length >= listItems)
    throw new MqttRefusal(
      Code.quotaExceeded,
      "too_large",
      `a packet has more than ${listItems} ${items}, which is the limit`,
    );
}

/** Returns NO_PROPERTIES if there are none. @throws MqttRefusal */
export function readProperties(packet: FieldReader, place: Place): Properties {
  const length = packet.varint();
  if (length === 0) return NO_PROPERTIES;
  const fields = packet.section(length);
  const found: Record<string, unknown> = {};
  const user: UserProperty[] = [];
  while (fields.remaining > 0) {
    const id = fields.byte();
    const known = BY_ID.get(id);
    if (known === undefined || !known.places.includes(place))
      throw malformed(`${place} cannot have the property ${hex(id)}`);
    if (known.type === "pairs") {
      checkRoom(user, "user properties");
      user.push([fields.text(), fields.text()]);
      found[known.name] = user;
    } else if (known.name in found) throw protocolError(`${place} has the property ${hex(id)} twice`);
    else found[known.name] = readValue(fields, known.type, id);
  }
  return found;
}

function readValue(fields: FieldReader, type: Exclude<keyof Values, "pairs">, id: number): unknown {
  if (type === "varints") return [fields.varint()];
  if (type !== "flag") return fields[type]();
  const value = fields.byte();
  if (value > 1) throw protocolError(`the property ${hex(id)} is ${value}; it must be 0 or 1`);
  return value === 1;
}

/** Returns the size of the properties, without the length that precedes them. */
export function bytesOfProperties(properties: Properties): number {
  let bytes = 0;
  for (const name in properties) {
    const value = properties[name as Name];
    if (value !== undefined) bytes += bytesOf(TABLE[name as Name].type, value);
  }
  return bytes;
}

function bytesOf(type: keyof Values, value: unknown): number {
  switch (type) {
    case "flag":
      return 2;
    case "uint16":
      return 3;
    case "uint32":
      return 5;
    case "text":
    case "binary":
      return 3 + Buffer.byteLength(value as string | Buffer);
    case "varints":
      return (value as Values["varints"]).reduce((sum, each) => sum + 1 + varintBytes(each), 0);
    case "pairs":
      return (value as Values["pairs"]).reduce(
        (sum, [name, text]) => sum + 5 + Buffer.byteLength(name) + Buffer.byteLength(text),
        0,
      );
    default:
      return unreachable(type);
  }
}

/** Returns the position behind the properties. */
export function writeProperties(into: Buffer, properties: Properties, start: number): number {
  let at = start;
  for (const name in properties) {
    const value = properties[name as Name];
    if (value !== undefined) at = write(into, TABLE[name as Name], value, at);
  }
  return at;
}

function write(into: Buffer, { id, type }: (typeof TABLE)[Name], value: unknown, start: number): number {
  switch (type) {
    case "flag":
      return into.writeUInt8(Number(value), into.writeUInt8(id, start));
    case "uint16":
      return into.writeUInt16BE(value as number, into.writeUInt8(id, start));
    case "uint32":
      return into.writeUInt32BE(value as number, into.writeUInt8(id, start));
    case "text":
    case "binary":
      return writeSized(into, value as string | Buffer, into.writeUInt8(id, start));
    case "varints":
      return (value as Values["varints"]).reduce((at, each) => writeVarint(into, each, into.writeUInt8(id, at)), start);
    case "pairs":
      return (value as Values["pairs"]).reduce(
        (at, [name, text]) => writeSized(into, text, writeSized(into, name, into.writeUInt8(id, at))),
        start,
      );
    default:
      return unreachable(type);
  }
}

/** Writes a string or binary data with its length, and returns the position behind it. */
export function writeSized(into: Buffer, value: string | Buffer, at: number): number {
  const length = typeof value === "string" ? into.write(value, at + 2) : value.copy(into, at + 2);
  return into.writeUInt16BE(length, at) + length;
}
