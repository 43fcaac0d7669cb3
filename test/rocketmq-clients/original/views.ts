/** Turns answers and messages into plain objects, in which generated ids, times and ports have become their roles. */
import { hash } from "node:crypto";
import { unzipSync } from "node:zlib";
import { type Message, msOf, type ProtoTime } from "../../../src/protocols/rocketmq/listener/messages.ts";
import { ResponseCode } from "../../../src/protocols/rocketmq/listener/remoting/command.ts";
import type { RawFrame, RawMessage, Texts } from "../../protocols/rocketmq/support/remoting-frames.ts";
import type { TopicRole } from "./plan.ts";
import type { Side } from "./side.ts";

type Fields = Record<string, unknown>;

const OFFSET_ID = /^[0-9A-F]{32}$/;
const GENERATED_ID = /^([0-9A-F]{32,}|[0-9a-f]{8}-[0-9a-f-]{27})$/;

/** Both brokers get the same times from their clients, so a time that has passed is one that the broker has set. */
export function timeView({ plan }: Side, ms: number): number | string {
  if (ms === plan.bornMs) return "born";
  return ms > plan.bornMs && ms <= Date.now() + 1_000 ? "a recent time" : ms;
}

export function hostView({ broker }: Side, host: string, client: number): string {
  if (host === broker.addressOf(client)) return "the broker";
  return /^127\.0\.0\.1:\d+$/.test(host) ? "a client" : host;
}

const textView = (text: string): string =>
  text.length > 300 ? `${text.length} characters, ${hash("md5", text)}` : text;
const idView = (id: string): string => (GENERATED_ID.test(id) ? "a generated id" : id);

/** Shows the content, whether or not it is compressed. The flags tell the latter. */
function bodyView(body: Buffer, isCompressed: boolean): string {
  return textView((isCompressed ? unzipSync(body) : body).toString("latin1"));
}

export function propertiesView(side: Side, properties: Texts): Fields {
  const viewOf = (name: string, value: string): unknown => {
    if (/^1\d{12}$/.test(value)) return timeView(side, Number(value));
    if (name === "__BORNHOST") return hostView(side, value, 0);
    return textView(idView(value));
  };
  return Object.fromEntries(Object.entries(properties).map(([name, value]) => [name, viewOf(name, value)]));
}

/** Leaves out the body, the number of the request, which the client matches, and the wording of the remark. */
export const frameView = ({ code, flag, version, isBinary, remark, fields }: RawFrame, replaced: Fields = {}) => ({
  code,
  flag,
  version,
  isBinary,
  // RocketMQ never sends this code here, so the report should tell the cause.
  ...(code === ResponseCode.SERVICE_NOT_AVAILABLE && { remark }),
  fields: { ...fields, ...Object.fromEntries(Object.entries(replaced).filter(([name]) => name in fields)) },
});

/** A position means something only to its broker. Send-backs and the ids of sends show that it names its message. */
export function storedView(side: Side, { position: _, ...message }: RawMessage, client: number) {
  return {
    ...message,
    bornMs: timeView(side, message.bornMs),
    bornHost: hostView(side, message.bornHost, client),
    storeMs: timeView(side, message.storeMs),
    storeHost: hostView(side, message.storeHost, client),
    preparedPosition: message.preparedPosition === 0n ? 0 : "a position",
    body: bodyView(message.body, (message.sysFlag & 1) === 1),
    // Clients skip a property without a value.
    properties: propertiesView(
      side,
      Object.fromEntries(Object.entries(message.properties).filter(([, value]) => value)),
    ),
  };
}

export const positionIn = (offsetId: string): bigint => BigInt(`0x${offsetId.slice(16)}`);

/** Names the messages that the ids of a send refer to. */
export function offsetIdsView(ids: string, messages: readonly RawMessage[]): string[] {
  return ids.split(",").map((id) => {
    if (!OFFSET_ID.test(id)) return id;
    const message = messages.find(({ position }) => position === positionIn(id));
    return message === undefined ? "an offset id" : `that of message ${message.properties["n"]}`;
  });
}

/** Copies a decoded message with its defaults, and without the wording of its statuses. */
export function protoView(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(protoView);
  if (typeof value !== "object" || value === null) return value ?? undefined;
  if ("seconds" in value) return msOf(value as ProtoTime);
  const view: Fields = {};
  for (const name in value) {
    const field = Reflect.get(value, name);
    const isWording = name === "message" && "code" in value;
    const isHelper = name.startsWith("_") || typeof field === "function";
    if (field != null && !isHelper && !isWording) view[name] = protoView(field);
  }
  return view;
}

export const numberOf = ({ userProperties }: Message): number => Number(userProperties["n"]);

export function messageView(side: Side, message: Message, topic: TopicRole) {
  const system = protoView(message.systemProperties) as Fields;
  const replace = <T>(name: string, view: (value: T) => unknown): void => {
    if (system[name]) system[name] = view(system[name] as T);
  };
  for (const name of ["bornTimestamp", "storeTimestamp", "deliveryTimestamp"])
    replace<number>(name, (ms) => timeView(side, ms));
  replace<string>("messageId", idView);
  replace<Fields>("deadLetterQueue", (origin) => ({ ...origin, messageId: idView(String(origin["messageId"])) }));
  replace<string>("bornHost", (host) => hostView(side, host, 0));
  replace<string>("storeHost", (host) => hostView(side, host, 0));
  replace<string>("receiptHandle", () => "a handle");
  replace<Fields>("bodyDigest", (digest) => {
    const isRight = digest["checksum"] === hash("md5", message.body).toUpperCase();
    return isRight ? { ...digest, checksum: "that of the body" } : digest;
  });
  // RocketMQ begins its turns through the queues at a random one.
  if (topic === "spread") Object.assign(system, { queueId: "any", queueOffset: "any" });
  return {
    topic: protoView(message.topic),
    system,
    properties: propertiesView(side, message.userProperties),
    body: bodyView(message.body, system["bodyEncoding"] === 2),
  };
}
