/** The calls of a Remoting client. */
import { type Callback, CLIENT_TIMEOUT_MS, ClientError, DriverProcess } from "../driver-process.ts";
import type { AccessKey } from "../rocketmq-server.ts";

export type Outcome = "COMMIT" | "ROLLBACK" | "UNKNOWN";

export interface Outgoing {
  /** One character for each byte. */
  readonly body: string;
  readonly tag?: string;
  /** Separated by spaces. */
  readonly keys?: string;
  readonly properties?: Readonly<Record<string, string>>;
  readonly queue?: number;
  readonly delayLevel?: number;
  readonly deliverAtMs?: number;
  /** Makes the message transactional, with this result of its local transaction. */
  readonly local?: Outcome;
}

export interface Received {
  readonly id: string;
  readonly topic: string;
  readonly body: string;
  /** Also has the properties of the client and the broker, such as TAGS and KEYS. */
  readonly properties: Readonly<Record<string, string>>;
  readonly queue: number;
  readonly offset: number;
  readonly reconsumeTimes: number;
}

interface Receipt {
  /** For a batch, the ids are separated by commas. */
  readonly id: string;
  readonly queue: number;
  readonly offset: number;
  readonly recallHandle: string;
}

export interface Target {
  /** The name servers, separated by semicolons. */
  readonly address: string;
  readonly key?: AccessKey | undefined;
  readonly tls?: boolean;
  readonly namespace?: string | undefined;
  readonly topic: string;
  /** The producer group and the consumer group. */
  readonly group: string;
  /** Clients silently repeat a send that times out. Without this, a send that takes that long counts as a timeout. */
  readonly allowsCopies?: boolean;
}

export interface Subscription extends Target {
  readonly filter?: string;
  readonly sql?: boolean;
  readonly orderly?: boolean;
  readonly broadcasting?: boolean;
  /** Default: FIRST_OFFSET. */
  readonly from?: "FIRST_OFFSET" | "LAST_OFFSET" | "TIMESTAMP";
  /** Whole seconds, because clients have no smaller unit. */
  readonly fromMs?: number;
  readonly maxReconsumeTimes?: number;
}

export type Producer = Awaited<ReturnType<RemotingDriver["producer"]>>;
export type LiteConsumer = Awaited<ReturnType<RemotingDriver["lite"]>>;

/** With -1, a client uses its own limit of retries. */
const DEFAULTS = { from: "FIRST_OFFSET", fromMs: 0, maxReconsumeTimes: -1 };

export class RemotingDriver extends DriverProcess<Received> {
  /** The group of each open client, by the function that closes it. */
  readonly #groups = new Map<() => Promise<unknown>, string>();

  /** With a checker, the producer is transactional. */
  async producer(target: Target, checker?: Callback<Pick<Received, "body">, Outcome>) {
    const { call, close } = await this.#open(checker ? "transactional" : "producer", target, checker);
    const send = async (mode: string, messages: readonly Outgoing[]): Promise<Receipt> => {
      const startMs = performance.now();
      const receipt = await call<Receipt>("send", { mode, messages });
      if (target.allowsCopies || performance.now() - startMs < CLIENT_TIMEOUT_MS) return receipt;
      throw new ClientError("TimeoutError: the client may have sent the message twice");
    };
    return {
      send: (message: Outgoing) => send("sync", [message]),
      sendAsync: (message: Outgoing) => send("async", [message]),
      sendOneWay: (message: Outgoing): Promise<unknown> => send("oneWay", [message]),
      sendBatch: (messages: readonly Outgoing[]) => send("batch", messages),
      /** Returns the id of the message. */
      recall: (recallHandle: string) => call<string>("recall", { recallHandle }),
      /** Sends a request without fields to the broker, and returns the code of the response. */
      request: (code: number) => call<number>("request", { code }),
      close,
    };
  }

  async push(subscription: Subscription, listener: Callback<Received, "SUCCESS" | "FAILURE">) {
    const { close } = await this.#open("push", { ...DEFAULTS, ...subscription }, listener);
    return { close };
  }

  /** The consumer subscribes, unless it gets `queues`. It never commits by itself. */
  async lite(subscription: Subscription & { readonly queues?: readonly number[] }) {
    const { call, close } = await this.#open("lite", { ...DEFAULTS, ...subscription });
    return {
      poll: () => call<Received[]>("poll", {}),
      commit: () => call("commit", {}),
      /** Returns the offset that the broker has stored. */
      committed: (queue: number) => call<number>("committed", { queue }),
      seek: (queue: number, offset: number) => call("seek", { queue, offset }),
      offsetAt: (queue: number, fromMs: number) => call<number>("offsetAt", { queue, fromMs }),
      close,
    };
  }

  /** Closes the clients whose group begins with this text. An idle producer of client 5.3 takes much CPU time. */
  async closeAll(groupPrefix: string): Promise<void> {
    const own = [...this.#groups].filter(([, group]) => group.startsWith(groupPrefix));
    await Promise.all(own.map(([close]) => close()));
  }

  async #open(kind: string, target: Target, callback?: Callback<Received, string>) {
    const call = await this.open(kind, target, callback);
    const close = (): Promise<unknown> => {
      this.#groups.delete(close);
      return call("close", {});
    };
    this.#groups.set(close, target.group);
    return { call, close };
  }
}
