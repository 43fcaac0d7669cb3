import type { IncomingHttpHeaders } from "node:http2";

/** What the first bytes of a connection show. Quire clients, brokers and RocketMQ clients all begin with `http2`. */
export type Greeting = "http2" | "http" | "kafka" | "amqp" | "mqtt" | "remoting" | "tls";

const GREETING_BYTES = 16;
const TLS_START = 0x1603;
const MQTT_CONNECT = 0x10;
const REMOTING_HEADER_BYTES_MIN = 21;
/** Metadata, SaslHandshake and ApiVersions. */
const KAFKA_FIRST_KEYS = [3, 17, 18];

export function greetingOf(bytes: Buffer): Greeting | undefined {
  if (bytes.length < 8) return undefined;
  const text = bytes.toString("latin1", 0, GREETING_BYTES);
  if (text.startsWith("PRI * HT")) return "http2";
  if (/^(GET|HEAD|POST|PUT|PATCH|DELETE|OPTIONS) \//.test(text)) return "http";
  if (text.startsWith("AMQP")) return "amqp";
  if (bytes[0] === MQTT_CONNECT && /MQTT|MQIsdp/.test(text)) return "mqtt";
  if (bytes.readUInt16BE(0) === TLS_START) return "tls";
  if (isRemoting(bytes)) return "remoting";
  // A length below 64 KiB, the API key, and a version below 256.
  return bytes.readUInt16BE(0) === 0 && KAFKA_FIRST_KEYS.includes(bytes.readUInt16BE(4)) && bytes[6] === 0
    ? "kafka"
    : undefined;
}

/** RocketMQ's Remoting: a length below 16 MiB, then the format and the length of a header, which is JSON or binary. */
function isRemoting(bytes: Buffer): boolean {
  const headerBytes = bytes.readUIntBE(5, 3);
  if (bytes[0] !== 0 || headerBytes < REMOTING_HEADER_BYTES_MIN || headerBytes + 4 > bytes.readUInt32BE(0))
    return false;
  return bytes[4] === 0 ? bytes.toString("latin1", 8, 10) === '{"' : bytes[4] === 1;
}

/** Returns the name of the port that serves a request of HTTP/2, or undefined for an unknown gRPC service. */
export function portFor({ ":path": path = "", "content-type": type = "" }: IncomingHttpHeaders): string | undefined {
  if (!type.startsWith("application/grpc")) return "http";
  if (path.startsWith("/quire.internal.")) return "peer";
  if (path.startsWith("/quire.")) return "grpc";
  return path.startsWith("/apache.rocketmq.") ? "rocketmq" : undefined;
}

const GREETINGS: Readonly<Record<string, readonly Greeting[]>> = {
  grpc: ["http2"],
  peer: ["http2"],
  rocketmq: ["http2"],
  http: ["http"],
  "amqp-management": ["http"],
  remoting: ["remoting"],
  kafka: ["kafka"],
  internal: ["kafka"],
  external: ["kafka"],
  amqp: ["amqp"],
  // A WebSocket begins with HTTP.
  mqtt: ["mqtt", "http"],
};

/** A port that is missing from the table gets all its connections. */
export const expects = (port: string, greeting: Greeting): boolean => GREETINGS[port]?.includes(greeting) ?? true;
