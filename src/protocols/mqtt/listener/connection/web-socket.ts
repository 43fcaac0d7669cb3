import type { IncomingMessage } from "node:http";
import { type WebSocket, WebSocketServer } from "ws";
import { MIB } from "../../../../base/limits.ts";
import { ConnectionRefusal } from "../../../../server/listener/connection-refusal.ts";
import type { ByteSocket } from "../../../../server/listener/socket-port.ts";
import { NO_BYTES } from "../codec/packets.ts";
import { packetLimits } from "../packet-limits.ts";
import type { MqttEdge } from "./mqtt-edge.ts";
import { isTrustedOrigin } from "./origins.ts";

/** The second is that of MQTT 3.1. */
const SUBPROTOCOLS = ["mqtt", "mqttv3.1"];
const END_OF_HEAD = "\r\n\r\n";

export interface Upgraded {
  readonly webSocket: WebSocket;
  /** The bytes behind the request. */
  readonly rest: Buffer;
  /** The origin of a page that must log in with a secret. */
  readonly foreignOrigin: string | undefined;
}

/** A message of WebSocket may hold further packets beside the largest one. */
export const messageBytesMax = ({ settings }: MqttEdge): number => settings.packetBytesMax + MIB;

/**
 * Answers the HTTP request with which a connection begins. Returns undefined while it is incomplete. A connection has
 * no second request and no body, so Node's HTTP server, with its timers, is not needed.
 *
 * @param received all bytes so far, as Latin-1
 * @throws ConnectionRefusal after writing the answer
 */
export function upgrade(edge: MqttEdge, socket: ByteSocket, received: string): Upgraded | undefined {
  const { upgradeBytes } = packetLimits;
  const end = received.indexOf(END_OF_HEAD);
  if ((end < 0 ? received.length : end) > upgradeBytes)
    refuse(socket, `the HTTP request has more than ${upgradeBytes} bytes, which is the limit`);
  if (end < 0) return undefined;
  const [first = "", ...lines] = received.slice(0, end).split("\r\n");
  const headers = headersOf(lines);
  const offered = (headers.get("sec-websocket-protocol") ?? "").split(",").map((name) => name.trim());
  const subprotocol = SUBPROTOCOLS.find((name) => offered.includes(name));
  if (!/^GET \S+ HTTP\/1\.1$/.test(first) || subprotocol === undefined)
    refuse(socket, "this port serves MQTT; open a WebSocket with the subprotocol mqtt");

  const server = new WebSocketServer({
    noServer: true,
    clientTracking: false,
    maxPayload: messageBytesMax(edge),
    handleProtocols: () => subprotocol,
  });
  server.on("wsClientError", (error) => refuse(socket, `the request opens no WebSocket: ${error.message}`));
  const origin = headers.get("origin") ?? headers.get("sec-websocket-origin");
  const isTrusted =
    origin === undefined ||
    isTrustedOrigin({ origin, host: headers.get("host") ?? "" }, { origins: edge.settings.origins, hosts: edge.hosts });
  const request = { method: "GET", headers: Object.fromEntries(headers) } as IncomingMessage;
  let upgraded: Upgraded | undefined;
  server.handleUpgrade(request, socket, NO_BYTES, (webSocket) => {
    upgraded = {
      webSocket,
      rest: Buffer.from(received.slice(end + END_OF_HEAD.length), "latin1"),
      foreignOrigin: isTrusted ? undefined : origin,
    };
  });
  return upgraded;
}

function headersOf(lines: readonly string[]): Map<string, string> {
  const headers = new Map<string, string>();
  for (const line of lines) {
    const colon = line.indexOf(":");
    const name = line.slice(0, Math.max(colon, 0)).toLowerCase();
    const value = line.slice(colon + 1).trim();
    headers.set(name, headers.has(name) ? `${headers.get(name)}, ${value}` : value);
  }
  return headers;
}

function refuse(socket: ByteSocket, problem: string): never {
  const head = [
    "HTTP/1.1 400 Bad Request",
    "Connection: close",
    "Sec-WebSocket-Version: 13",
    "Content-Type: text/plain",
    `Content-Length: ${problem.length + 1}`,
  ];
  socket.write(`${head.join("\r\n")}${END_OF_HEAD}${problem}\n`);
  throw new ConnectionRefusal("unsupported", problem);
}
