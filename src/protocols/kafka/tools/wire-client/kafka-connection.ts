import { connect as connectTcp, isIP, type Socket } from "node:net";
import type { Duplex } from "node:stream";
import { type ConnectionOptions, connect as connectTls } from "node:tls";
import { addressProblem, splitAddress } from "../../../../base/address.ts";
import { QuireError } from "../../../../base/errors.ts";
import { onAbort } from "../../../../base/on-abort.ts";
import type { Clock, Timer } from "../../../../base/ports.ts";
import { systemClock } from "../../../../base/system-ports.ts";
import { explainTlsError } from "../../../../wire/channel/tls-failure.ts";
import type { ClientCodec } from "../../protocol/api-codec.ts";
import { encodeRequest, LENGTH_BYTES, readResponseBody } from "../../protocol/headers.ts";
import { MalformedMessageError } from "../../protocol/malformed-message-error.ts";
import { KafkaReader } from "../../protocol/reader.ts";

const RESPONSE_BYTES_MAX = 128 * 1024 * 1024;
/** Metadata has about ten elements for each partition of the cluster. */
const RESPONSE_ELEMENTS_MAX = 5_000_000;
const TIMEOUT_MS = 60_000;

export interface KafkaConnectionOptions {
  /** Default: "quire". */
  readonly clientId?: string | null;
  /** Without it the connection is not encrypted. */
  readonly tls?: ConnectionOptions | undefined;
  /**
   * The longest wait for the connection, and the longest silence while a response is due. After it the connection is
   * closed. Default: one minute.
   */
  readonly timeoutMs?: number;
  /** Replaces `timeoutMs` for responses. */
  readonly responseMs?: number;
  readonly clock?: Clock;
  /** Replaces the real network, for example by the simulated one. The socket emits `connect`. */
  readonly connectSocket?: ((address: string) => Duplex) | undefined;
  /** Closes the connection. */
  readonly signal?: AbortSignal;
}

interface Waiter {
  readonly correlationId: number;
  readonly apiName: string;
  resolve(reader: KafkaReader): void;
  reject(error: QuireError): void;
}

function connectReal(address: string, tls: ConnectionOptions | undefined): Socket {
  const { host, port } = splitAddress(address);
  const socket =
    tls === undefined
      ? connectTcp({ host, port })
      : connectTls({ host, port, ...(isIP(host) === 0 ? { servername: host } : {}), ...tls });
  return socket.setNoDelay(true);
}

/**
 * One connection to a broker that speaks Kafka's protocol. It sends requests and matches responses; it neither retries
 * nor looks at error codes.
 */
export class KafkaConnection {
  /** Resolves with the reason when the connection has ended. */
  readonly closed: Promise<QuireError>;
  readonly address: string;
  readonly #socket: Duplex;
  readonly #options: KafkaConnectionOptions;
  readonly #waiters: Waiter[] = [];
  #chunks: Buffer[] = [];
  #receivedBytes = 0;
  /** The chunks are joined only when this many bytes have arrived. */
  #neededBytes = LENGTH_BYTES;
  #nextCorrelationId = 0;
  #failure: QuireError | undefined;
  #silenceTimer: Timer | undefined;

  /** @param address `host:port` */
  static async open(address: string, options: KafkaConnectionOptions = {}): Promise<KafkaConnection> {
    if (options.signal?.aborted === true) throw new QuireError("CANCELLED", "the client is closed");
    // The address may come from another broker.
    const problem = addressProblem(address, { portMin: 1 });
    if (problem !== undefined)
      throw new QuireError("INVALID_SETTING", `the address ${JSON.stringify(address)} ${problem}`);
    const { tls, connectSocket } = options;
    const socket = connectSocket?.(address) ?? connectReal(address, tls);
    const connection = new KafkaConnection(address, socket, options);
    const timer = connection.#startTimer("accept the connection");
    const connected = new Promise<undefined>((resolve) =>
      socket.once(tls === undefined ? "connect" : "secureConnect", () => resolve(undefined)),
    );
    const failure = await Promise.race([connected, connection.closed]);
    timer.cancel();
    if (failure !== undefined) throw failure;
    return connection;
  }

  private constructor(address: string, socket: Duplex, options: KafkaConnectionOptions) {
    this.address = address;
    this.#socket = socket;
    this.#options = options;
    socket.on("data", (chunk: Buffer) => {
      this.#receive(chunk);
      this.#restartSilenceTimer();
    });
    socket.on("error", (error) => {
      const tlsError = options.tls === undefined ? undefined : explainTlsError(address, error, undefined);
      this.#fail(tlsError ?? this.#unreachable(`failed: ${error.message}`, error));
    });
    if (options.signal !== undefined)
      socket.once(
        "close",
        onAbort(options.signal, () => this.close()),
      );
    // A broker that has ended its side answers nothing more.
    socket.on("end", () => socket.destroy());
    this.closed = new Promise((resolve) =>
      socket.once("close", () => resolve(this.#fail(this.#unreachable("was closed by the broker")))),
    );
  }

  get isOpen(): boolean {
    return this.#failure === undefined;
  }

  /** Sends a request at once, also while others wait for their responses. */
  async send<Request, Response>(
    api: ClientCodec<Request, Response>,
    version: number,
    request: NoInfer<Request>,
  ): Promise<Response> {
    const correlationId = this.#write(api, version, request);
    const reader = await new Promise<KafkaReader>((resolve, reject) => {
      this.#waiters.push({ correlationId, apiName: api.name, resolve, reject });
      if (this.#waiters.length === 1) this.#restartSilenceTimer();
    });
    return readResponseBody(api, reader, version);
  }

  /** Sends a request that gets no response: Produce with `acks` 0. */
  sendOneWay<Request>(api: ClientCodec<Request, unknown>, version: number, request: NoInfer<Request>): void {
    this.#write(api, version, request);
  }

  /** Requests that wait for a response fail. */
  close(): void {
    this.#fail(new QuireError("CANCELLED", `the connection to ${this.address} was closed`));
  }

  [Symbol.dispose](): void {
    this.close();
  }

  #write<Request>(api: ClientCodec<Request, unknown>, apiVersion: number, request: Request): number {
    if (this.#failure !== undefined) throw this.#failure;
    const correlationId = this.#nextCorrelationId;
    this.#nextCorrelationId = (correlationId + 1) % 2 ** 31;
    const { clientId = "quire" } = this.#options;
    this.#socket.write(Buffer.concat(encodeRequest(api, { apiVersion, correlationId, clientId }, request)));
    return correlationId;
  }

  #receive(chunk: Buffer): void {
    this.#chunks.push(chunk);
    this.#receivedBytes += chunk.length;
    if (this.#receivedBytes < this.#neededBytes) return;
    let bytes = Buffer.concat(this.#chunks);
    this.#neededBytes = LENGTH_BYTES;
    while (this.isOpen && bytes.length >= LENGTH_BYTES) {
      const length = bytes.readInt32BE(0);
      if (length < 4 || length > RESPONSE_BYTES_MAX) {
        this.#fail(
          new MalformedMessageError(
            `${this.address} announces a response of ${length} bytes; ` +
              "check that this port speaks Kafka's protocol, and whether it needs TLS",
          ),
        );
      } else if (bytes.length < LENGTH_BYTES + length) {
        this.#neededBytes = LENGTH_BYTES + length;
        break;
      } else {
        this.#answer(
          new KafkaReader(bytes.subarray(LENGTH_BYTES, LENGTH_BYTES + length), { elementsMax: RESPONSE_ELEMENTS_MAX }),
        );
        bytes = bytes.subarray(LENGTH_BYTES + length);
      }
    }
    this.#chunks = [bytes];
    this.#receivedBytes = bytes.length;
  }

  #answer(reader: KafkaReader): void {
    const correlationId = reader.int32();
    const [waiter] = this.#waiters;
    if (waiter?.correlationId !== correlationId) {
      this.#fail(
        new MalformedMessageError(`${this.address} answers request ${correlationId}, which is not the next one`),
      );
      return;
    }
    this.#waiters.shift();
    waiter.resolve(reader);
  }

  /** Only silence counts, because on a slow link or under a quota a response and those before it can take any time. */
  #restartSilenceTimer(): void {
    this.#silenceTimer?.cancel();
    const [next] = this.#waiters;
    this.#silenceTimer = next && this.#startTimer(`answer ${next.apiName}`, this.#options.responseMs);
  }

  #startTimer(action: string, timeoutMs = this.#options.timeoutMs ?? TIMEOUT_MS): Timer {
    const { clock = systemClock } = this.#options;
    return clock.after(timeoutMs, () =>
      this.#fail(new QuireError("DEADLINE", `${this.address} did not ${action} within ${timeoutMs} ms`)),
    );
  }

  #unreachable(event: string, cause?: unknown): QuireError {
    return new QuireError("BROKER_UNREACHABLE", `the connection to ${this.address} ${event}`, {
      details: { address: this.address },
      cause,
    });
  }

  /** Returns the first reason for which the connection ended. */
  #fail(error: QuireError): QuireError {
    this.#failure ??= error;
    this.#socket.destroy();
    this.#silenceTimer?.cancel();
    for (const { reject } of this.#waiters.splice(0)) reject(this.#failure);
    return this.#failure;
  }
}
