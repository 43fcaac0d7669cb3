/**
 * Refusals with a text, in each protocol. They do not use the codecs of the listeners, which a broker loads only if
 * they are on.
 */
import type { ServerHttp2Stream } from "node:http2";
import type { Socket } from "node:net";

const TEXT = "text/plain; charset=utf-8";
const AMQP = { methodFrame: 1, frameEnd: 0xce, connection: 10, start: 10, close: 50, notAllowed: 530 } as const;
const MQTT = { connack: 0x20, serverUnavailable: 3, useAnotherServer: 0x9c, reasonString: 0x1f } as const;
const REMOTING = { systemError: 1, response: 1, opaqueAt: 13 } as const;

const uint16 = (value: number): number[] => [value >> 8, value & 0xff];
const sized32 = (bytes: readonly number[]): number[] => [0, 0, ...uint16(bytes.length), ...bytes];
/** The limit is that of a short string in AMQP. */
const ascii = (text: string): number[] => [...Buffer.from(text.slice(0, 255), "latin1")];
const mqttSized = (bytes: readonly number[]): number[] => [
  ...(bytes.length < 128 ? [bytes.length] : [(bytes.length & 127) | 128, bytes.length >> 7]),
  ...bytes,
];

const amqpMethod = (method: number, fields: readonly number[]): Buffer =>
  Buffer.from([
    AMQP.methodFrame,
    ...uint16(0),
    ...sized32([...uint16(AMQP.connection), ...uint16(method), ...fields]),
    AMQP.frameEnd,
  ]);

export const answers = {
  http(socket, text) {
    socket.end(
      `HTTP/1.1 400 Bad Request\r\nContent-Type: ${TEXT}\r\nContent-Length: ${text.length + 1}\r\n` +
        `Connection: close\r\n\r\n${text}\n`,
    );
  },
  /** Clients expect `connection.close` only after `connection.start`. */
  amqp(socket, text) {
    const reply = ascii(text);
    socket.write(
      amqpMethod(AMQP.start, [
        0,
        9,
        ...sized32([]),
        ...sized32(ascii("PLAIN AMQPLAIN EXTERNAL")),
        ...sized32(ascii("en_US")),
      ]),
    );
    socket.once("data", () =>
      socket.end(
        amqpMethod(AMQP.close, [...uint16(AMQP.notAllowed), reply.length, ...reply, ...uint16(0), ...uint16(0)]),
      ),
    );
  },
  /** Only MQTT 5 has room for a text. */
  mqtt(socket, text, greeting) {
    const reason = ascii(text);
    const isVersion5 = greeting.subarray(0, 12).includes("MQTT\x05");
    const result = isVersion5
      ? [MQTT.useAnotherServer, ...mqttSized([MQTT.reasonString, ...uint16(reason.length), ...reason])]
      : [MQTT.serverUnavailable];
    socket.end(Buffer.from([MQTT.connack, ...mqttSized([0, ...result])]));
  },
  /** Clients read a JSON header whichever format they have sent. `opaque` is the number of their request. */
  remoting(socket, remark, greeting) {
    const opaque =
      greeting[4] === 0
        ? Number(/"opaque":(-?\d{1,10})/.exec(greeting.toString("latin1"))?.[1] ?? 0)
        : Buffer.concat([greeting], REMOTING.opaqueAt + 4).readInt32BE(REMOTING.opaqueAt);
    const header = {
      code: REMOTING.systemError,
      flag: REMOTING.response,
      language: "JAVA",
      opaque,
      remark,
      version: 0,
    };
    socket.end(Buffer.from(sized32(sized32([...Buffer.from(JSON.stringify(header))]))));
  },
  /** ApiVersions has no room for a text, and every error code would name another cause. */
  kafka(socket) {
    socket.end();
  },
} satisfies Record<string, (socket: Socket, text: string, greeting: Buffer) => void>;

/** @param grpcStatus undefined for a request that is not gRPC */
export function answerStream(stream: ServerHttp2Stream, text: string, grpcStatus: number | undefined): void {
  stream.on("error", () => {});
  if (stream.closed || stream.destroyed) return;
  if (grpcStatus !== undefined) {
    stream.respond(
      {
        ":status": 200,
        "content-type": "application/grpc",
        "grpc-status": grpcStatus,
        "grpc-message": encodeURI(text),
      },
      { endStream: true },
    );
    return;
  }
  // gRPC prescribes this status for other content types.
  stream.respond({ ":status": 415, "content-type": TEXT });
  if (!stream.writableEnded) stream.end(`${text}\n`);
}
