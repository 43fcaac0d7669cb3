/** The program of the thread that serves a broker's console. `broker-console.ts` starts it. */
import { type MessagePort, parentPort, workerData } from "node:worker_threads";
import { assert } from "../../base/assert.ts";
import type { Logger } from "../../base/ports.ts";
import { describeError } from "../../server/observe/describe-error.ts";
import { startConsoleServer } from "./console-server.ts";
import type { HttpsOptions } from "./serve-https.ts";
import type { Answers, FromThread, ThreadOptions, ToThread } from "./thread-messages.ts";

/** Questions to the broker, whose answers its event loop sends when it has time. */
class Questions {
  readonly #port: MessagePort;
  readonly #open = new Map<
    number,
    { readonly resolve: (answer: never) => void; readonly reject: (error: Error) => void }
  >();
  #count = 0;

  constructor(port: MessagePort) {
    this.#port = port;
    port.on("message", (message: ToThread) => {
      if (message.kind === "renewed") return;
      const question = this.#open.get(message.id);
      this.#open.delete(message.id);
      if (message.kind === "answer") question?.resolve(message.answer as never);
      else question?.reject(new Error(message.message));
    });
  }

  ask<Question extends keyof Answers>(question: Question): Promise<Answers[Question]> {
    this.#count += 1;
    const id = this.#count;
    const answer = new Promise<Answers[Question]>((resolve, reject) => this.#open.set(id, { resolve, reject }));
    this.#port.postMessage({ kind: "question", id, question } satisfies FromThread);
    return answer;
  }
}

/** Passes lines to the broker's logger. Errors become text, because a message between threads loses their causes. */
function loggerFor(send: (message: FromThread) => void, own: object = {}): Logger {
  const log =
    (level: "debug" | "info" | "warn" | "error") =>
    (fields: object, message: string): void => {
      const plain = Object.entries({ ...own, ...fields }).map(([name, value]) => [
        name,
        value instanceof Error ? describeError(value) : value,
      ]);
      send({ kind: "log", level, fields: Object.fromEntries(plain), message });
    };
  return {
    debug: log("debug"),
    info: log("info"),
    warn: log("warn"),
    error: log("error"),
    child: (fields) => loggerFor(send, { ...own, ...fields }),
  };
}

/** Returns options whose material follows the broker's renewals. */
function httpsOf(port: MessagePort, { material, acceptsPlaintext }: NonNullable<ThreadOptions["tls"]>): HttpsOptions {
  const source = { material };
  port.on("message", (message: ToThread) => {
    if (message.kind === "renewed") source.material = message.material;
  });
  return { source, acceptsPlaintext };
}

async function run(port: MessagePort, options: ThreadOptions): Promise<void> {
  const send = (message: FromThread): void => port.postMessage(message);
  const questions = new Questions(port);
  try {
    const { address } = await startConsoleServer({
      ...options,
      https: options.tls && httpsOf(port, options.tls),
      brokers: async () => [(await questions.ask("state")).address].filter((broker) => broker !== ""),
      broker: {
        state: () => questions.ask("state"),
        notCaughtUp: () => questions.ask("notCaughtUp"),
        metrics: () => questions.ask("metrics"),
      },
      logger: loggerFor(send),
      audit: (change) => send({ kind: "audit", change }),
    });
    send({ kind: "listening", address });
  } catch (thrown) {
    const error = thrown instanceof Error ? thrown : new Error(String(thrown));
    send({ kind: "cannotListen", code: "code" in error ? String(error.code) : "", message: error.message });
    port.close();
  }
}

assert(parentPort !== null, "this program runs in a thread");
await run(parentPort, workerData as ThreadOptions);
