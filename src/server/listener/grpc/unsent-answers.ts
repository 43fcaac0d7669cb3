import { KIB, MIB } from "../../../base/limits.ts";
import type { RpcServer } from "../../../wire/transport.ts";

/** A connection gets no further answer while this many bytes wait for it. */
const CONNECTION_BYTES_MAX = 8 * MIB;
/** While this many bytes wait for all connections together, each has only one large answer at a time. */
const BROKER_BYTES_MAX = 256 * MIB;
/**
 * Smaller answers are not counted. The socket takes them at once, unless the client has stopped reading, and then a
 * stream's own state is as large.
 */
const COUNTED_BYTES_MIN = 4 * KIB;
/** The calls that continue at a time. If all did, most would read their records again in vain. */
const RESUMED_AT_ONCE = 8;

interface Connection {
  bytes: number;
  readonly waiting: Set<() => void>;
}

/**
 * The size of the answers to unary calls that their clients have not read yet. grpc-js would queue any number of them.
 */
export class UnsentAnswers {
  /** Only connections with counted answers or waiting calls, by the client's address. */
  readonly #connections = new Map<string, Connection>();
  #bytes = 0;
  /** The size of the last message that a serializer from `measuring` has returned. */
  #lastBytes = 0;

  /** Returns a view of a server whose answers to unary calls `send` can count. */
  measuring(server: Pick<RpcServer, "addService">): Pick<RpcServer, "addService"> {
    const measured =
      (serialize: (message: unknown) => Buffer) =>
      (message: unknown): Buffer => {
        const serialized = serialize(message);
        this.#lastBytes = serialized.length;
        return serialized;
      };
    return {
      addService(service, handlers) {
        const methods = Object.entries(service).map(([name, method]) => [
          name,
          method.responseStream ? method : { ...method, responseSerialize: measured(method.responseSerialize) },
        ]);
        server.addService(Object.fromEntries(methods), handlers);
      },
    };
  }

  hasRoom(address: string): boolean {
    const bytes = this.#connections.get(address)?.bytes ?? 0;
    return bytes === 0 || (bytes < CONNECTION_BYTES_MAX && this.#bytes < BROKER_BYTES_MAX);
  }

  /**
   * Calls `resume` when the connection, which must lack room now, has some again. Returns a function that cancels the
   * wait.
   */
  whenRoom(address: string, resume: () => void): () => void {
    const { waiting } = this.#connectionOf(address);
    waiting.add(resume);
    return () => void waiting.delete(resume);
  }

  /**
   * Calls `write`, which must serialize the answer before it returns. Returns a function for the end of the call's
   * stream, if the answer counts.
   */
  send(address: string, write: () => void): (() => void) | undefined {
    this.#lastBytes = 0;
    write();
    return this.count(address, this.#lastBytes);
  }

  /** Like `send`, for an answer whose size the caller knows. */
  count(address: string, bytes: number): (() => void) | undefined {
    if (bytes < COUNTED_BYTES_MIN) return undefined;
    const connection = this.#connectionOf(address);
    connection.bytes += bytes;
    this.#bytes += bytes;
    return () => {
      connection.bytes -= bytes;
      this.#bytes -= bytes;
      this.#resume(address, connection);
    };
  }

  #connectionOf(address: string): Connection {
    return this.#connections.getOrInsertComputed(address, () => ({ bytes: 0, waiting: new Set() }));
  }

  /** After the last counted answer, all calls continue, because no later event would resume the others. */
  #resume(address: string, { bytes, waiting }: Connection): void {
    if (!this.hasRoom(address)) return;
    if (bytes === 0) this.#connections.delete(address);
    for (const resume of [...waiting].slice(0, bytes === 0 ? undefined : RESUMED_AT_ONCE))
      if (waiting.delete(resume)) resume();
  }
}
