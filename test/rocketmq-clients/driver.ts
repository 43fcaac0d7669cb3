/**
 * Calls an official client in another process. Each call is a line of JSON, and its reply has the same `id`. Calls run
 * side by side. A listener or a checker asks a `question` under the id of the call that has opened its client. A `ref`
 * is the number of an object in that process.
 */
import type { Program, ProgramOptions } from "../support/outside-clients/program.js";
import { WAIT_MS_MAX } from "../support/until.js";
import type { AccessKey } from "./rocketmq-server.js";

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

type Callback<Verdict> = (message: Received) => Verdict | Promise<Verdict>;
type Reply = { id: number; result?: unknown; error?: string } | { id: number; question: number; message: Received };
export type SimpleConsumer = Awaited<ReturnType<Driver["simple"]>>;

/** Java has no default for the wait of a simple consumer. This is RocketMQ's minimum. */
const POLL_SECONDS = 5;
const CLIENT_TIMEOUT_MS = 3_000;
const OPENINGS_MAX = 5;

/** An error that a client has thrown. */
export class ClientError extends Error {
  /** The code of the protocol's status, which each client puts into its text. */
  readonly code = Number(/(?:code[=:] ?|Exception: )([45]\d{4})\b/.exec(this.message)?.[1]) || undefined;
  /** Clients wait three seconds by default, and a busy machine stalls for longer. */
  readonly isTimeout = /DEADLINE_EXCEEDED|TimeoutException|TimeoutError/.test(this.message);
}

export class Driver {
  readonly program: Program;
  readonly #calls = new Map<
    number,
    { resolve(result: unknown): void; reject(error: Error): void; callback: Callback<string> | undefined }
  >();
  #opening: Promise<unknown> = Promise.resolve();

  constructor(start: (options: ProgramOptions) => Program) {
    this.program = start({
      translate: (line) => {
        if (line.startsWith("{")) void this.#handle(JSON.parse(line));
        return [];
      },
    });
  }

  async producer(target: Target, checker: Callback<"COMMIT" | "ROLLBACK" | "UNKNOWN"> = () => "UNKNOWN") {
    const call = await this.#open("producer", target, checker);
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
    const call = await this.#open("simple", target);
    return {
      receive: (invisibleSeconds: number) => call<Received[]>("receive", { seconds: invisibleSeconds }),
      ack: ({ ref }: Received) => call("ack", { ref }),
      /** Changes the invisible time. */
      hide: ({ ref }: Received, seconds: number) => call("hide", { ref, seconds }),
    };
  }

  async push(target: Target, listener: Callback<"SUCCESS" | "FAILURE">): Promise<void> {
    await this.#open("push", target, listener);
  }

  /** Clients start one after the other, because many handshakes at once would exceed their timeouts. */
  async #open(kind: string, target: Target, callback?: Callback<string>) {
    const opening = this.#opening.then(() =>
      repeatAfterTimeout(OPENINGS_MAX, () =>
        this.#call<number>({ op: kind, filter: "*", seconds: POLL_SECONDS, ...target }, callback),
      ),
    );
    this.#opening = Promise.allSettled([opening]);
    const client = await opening;
    return <Result>(op: string, fields: object) => this.#call<Result>({ op, client, topic: target.topic, ...fields });
  }

  #call<Result>(fields: object, callback?: Callback<string>): Promise<Result> {
    return new Promise((resolve, reject) => {
      const id = this.#calls.size;
      this.#calls.set(id, { resolve, reject, callback });
      setTimeout(() => reject(new Error(`no reply to ${JSON.stringify(fields).slice(0, 300)}`)), WAIT_MS_MAX).unref();
      this.#write({ ...fields, id });
    });
  }

  #write(call: object): void {
    this.program.write(`${JSON.stringify(call)}\n`);
  }

  async #handle(reply: Reply): Promise<void> {
    const call = this.#calls.get(reply.id);
    if ("question" in reply)
      this.#write({ id: -1, op: "answer", ref: reply.question, verdict: await call?.callback?.(reply.message) });
    else if (reply.error === undefined) call?.resolve(reply.result);
    else call?.reject(new ClientError(reply.error));
  }
}

export async function repeatAfterTimeout<Result>(
  roundsMax: number,
  run: (round: number) => Promise<Result>,
): Promise<Result> {
  for (let round = 1; ; round++) {
    try {
      return await run(round);
    } catch (error) {
      if (!(error instanceof ClientError && error.isTimeout) || round === roundsMax) throw error;
      console.log(`repeating after a timeout: ${error.message.slice(0, 160)}`);
    }
  }
}
