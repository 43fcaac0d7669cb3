/** The calls of a gRPC client. */
import { type Callback, CLIENT_TIMEOUT_MS, ClientError, DriverProcess } from "./driver-process.ts";
import type { AccessKey } from "./rocketmq-server.ts";

export interface Outgoing {
  /** One character for each byte. */
  readonly body: string;
  readonly tag?: string;
  readonly keys?: readonly string[];
  readonly properties?: Readonly<Record<string, string>>;
  readonly messageGroup?: string;
  /** Whole seconds, because the Python client has no smaller unit. */
  readonly deliverAtMs?: number;
  readonly half?: boolean;
}

export interface Received extends Required<Omit<Outgoing, "deliverAtMs" | "half">> {
  readonly ref: number;
  readonly id: string;
  readonly topic: string;
  readonly attempt: number;
}

interface Receipt {
  readonly ref: number;
  readonly id: string;
  readonly recallHandle: string;
}

export interface Target {
  readonly address: string;
  readonly key?: AccessKey | undefined;
  readonly topic: string;
  readonly group?: string;
  readonly filter?: string;
  readonly sql?: boolean;
  /** Clients silently repeat a send that times out. Without this, a send that takes that long counts as a timeout. */
  readonly allowsCopies?: boolean;
}

export type SimpleConsumer = Awaited<ReturnType<Driver["simple"]>>;

/** Java has no default for the wait of a simple consumer. This is RocketMQ's minimum. */
const POLL_SECONDS = 5;

export class Driver extends DriverProcess<Received> {
  async producer(target: Target, checker: Callback<Received, "COMMIT" | "ROLLBACK" | "UNKNOWN"> = () => "UNKNOWN") {
    const call = await this.open("producer", target, checker);
    return {
      async send(message: Outgoing): Promise<Receipt> {
        const startMs = performance.now();
        const receipt = await call<Receipt>("send", message);
        if (target.allowsCopies || performance.now() - startMs < CLIENT_TIMEOUT_MS) return receipt;
        throw new ClientError("TimeoutError: the client may have sent the message twice");
      },
      commit: ({ ref }: Receipt) => call("commit", { ref }),
      rollback: ({ ref }: Receipt) => call("rollback", { ref }),
      recall: (recallHandle: string) => call<string>("recall", { recallHandle }),
      close: () => call("close", {}),
    };
  }

  async simple(target: Target) {
    const polling = { ...target, seconds: POLL_SECONDS };
    const call = await this.open("simple", polling);
    return {
      receive: (invisibleSeconds: number) => call<Received[]>("receive", { seconds: invisibleSeconds }),
      ack: ({ ref }: Received) => call("ack", { ref }),
      /** Changes the invisible time. */
      hide: ({ ref }: Received, seconds: number) => call("hide", { ref, seconds }),
    };
  }

  async push(target: Target, listener: Callback<Received, "SUCCESS" | "FAILURE">): Promise<void> {
    await this.open("push", target, listener);
  }
}
