import type { ServerHttp2Stream } from "node:http2";
import type { Metadata, ServerInterceptor, StatusObject } from "@grpc/grpc-js";
import { QuireError } from "../../base/errors.ts";
import { limits, MIB } from "../../base/limits.ts";
import type { Clock } from "../../base/ports.ts";
import { PREFIX_BYTES } from "../channel-options.ts";
import { toStatusObject } from "../status.ts";

export const largeResponseLimits = {
  /** The size of the large responses of one server that their clients have not read yet. */
  bytes: 256 * MIB,
  /** While that memory is full, a client loses its call if it has not read a large response within this time. */
  readMs: 10_000,
} as const;

/** The size that gRPC libraries accept by default. */
const USUAL_BYTES = limits.responseBytes + MIB;

/**
 * The internal services of brokers, and the standard ones for health and reflection. All other services can send
 * records to clients.
 */
const EXEMPT_METHODS = /^\/(quire\.internal|grpc)\./;
/**
 * The methods with which released TypeScript clients read records. They would repeat a call without end if gRPC itself
 * refused the response.
 */
const REPEATED_METHODS = /\/(Subscribe|Work|ReadCopy|ExportBatches)$/;
/** Those clients have no name of their own. */
const UNNAMED_CLIENT = /^grpc-node-js\//;

/**
 * The private parts of a call of grpc-js that this module uses. `test/wire/server/large-messages.test.ts` fails if a
 * release of grpc-js no longer has them.
 */
interface CallInternals {
  readonly stream: ServerHttp2Stream;
  readonly metadata: Metadata;
  serializeMessage(value: unknown): Buffer;
  sendStatus(status: StatusObject): void;
}

/**
 * Bounds the memory of responses with large records. Each stream may have one response beyond its limit, and a thousand
 * slow clients would hold a thousand of them. A response for which there is no room ends its call, and the client reads
 * the record again.
 */
export class LargeResponses {
  readonly #clock: Clock;
  readonly #bytesMax: number;
  /** The open streams that have had a large response, with the time of their last one. */
  readonly #streams = new Map<ServerHttp2Stream, number>();

  constructor(clock: Clock, bytesMax: number = largeResponseLimits.bytes) {
    this.#clock = clock;
    this.#bytesMax = bytesMax;
  }

  /** It must get the call of grpc-js itself, not the result of another interceptor. */
  readonly intercept: ServerInterceptor = ({ path }, intercepted) => {
    const internals = intercepted as unknown as CallInternals;
    const { serializeMessage } = internals;
    if (EXEMPT_METHODS.test(path)) return intercepted as ReturnType<ServerInterceptor>;
    internals.serializeMessage = (value) => {
      const message = serializeMessage.call(internals, value);
      const bytes = message.length - PREFIX_BYTES;
      const refusal =
        bytes <= USUAL_BYTES
          ? undefined
          : (refusalOfClient(path, internals.metadata, bytes) ?? this.#admit(internals.stream, bytes));
      if (refusal === undefined) return message;
      internals.sendStatus(toStatusObject(refusal));
      // grpc-js drops the message, and keeps the first status.
      throw refusal;
    };
    return intercepted as ReturnType<ServerInterceptor>;
  };

  /** Returns the refusal, if there is no room. */
  #admit(stream: ServerHttp2Stream, bytes: number): QuireError | undefined {
    const nowMs = this.#clock.monotonicMs();
    const limit = this.#bytesMax;
    let unreadBytes = 0;
    for (const each of this.#streams.keys()) unreadBytes += unreadOf(each);
    for (const [each, sentMs] of this.#streams) {
      if (unreadBytes + bytes <= limit) break;
      if (nowMs - sentMs < largeResponseLimits.readMs || unreadOf(each) === 0) continue;
      unreadBytes -= unreadOf(each);
      // A status would wait behind the response.
      each.destroy();
    }
    if (unreadBytes + bytes > limit) {
      const message =
        `large responses of ${unreadBytes} bytes wait for their clients on this broker; the limit is ${limit}; ` +
        "try again in a moment";
      return new QuireError("THROTTLED", message, { details: { bytes: unreadBytes, limit }, retryAfterMs: 200 });
    }
    if (!this.#streams.has(stream)) stream.once("close", () => this.#streams.delete(stream));
    this.#streams.set(stream, nowMs);
    return undefined;
  }
}

const unreadOf = ({ writableLength, destroyed }: ServerHttp2Stream): number =>
  destroyed || writableLength <= USUAL_BYTES ? 0 : writableLength;

/** The reason is INVALID_FIELD, because it is the one that stops both the readers and the workers of all releases. */
function refusalOfClient(path: string, metadata: Metadata, bytes: number): QuireError | undefined {
  if (!REPEATED_METHODS.test(path) || !UNNAMED_CLIENT.test(String(metadata.get("user-agent")[0]))) return undefined;
  const remedy =
    "upgrade quiremq; in a generated client, " +
    `raise grpc.max_receive_message_length to ${limits.largeMessageBytes} and set grpc.primary_user_agent`;
  return new QuireError(
    "INVALID_FIELD",
    `the next record needs a message of ${bytes} bytes, and this client accepts ${USUAL_BYTES}; ${remedy}`,
    {
      details: { field: "user-agent" },
    },
  );
}
