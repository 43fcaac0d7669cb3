import { Worker } from "node:worker_threads";
import { packageFile } from "../../base/package-file.ts";
import type { Clock, Logger, Timer } from "../../base/ports.ts";
import { describeError } from "../../server/observe/describe-error.ts";
import type { TlsMaterial } from "../../wire/tls/tls-material.ts";
import type { AuditChange } from "../console-change.ts";
import type { BrokerSource } from "./broker-probes.ts";
import type { FromThread, ThreadOptions, ToThread } from "./thread-messages.ts";

/** The memory for JavaScript objects of the thread. The thread ends above this limit, and the broker goes on. */
const HEAP_MIB_MAX = 192;
const YOUNG_HEAP_MIB_MAX = 8;
/** The pause before an ended thread is started again. */
const RESTART_PAUSE_MS = 2_000;

export interface BrokerConsoleOptions extends ThreadOptions {
  readonly broker: BrokerSource;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly audit?: AuditChange;
  /** The program of the thread. Only tests set it. */
  readonly program?: URL;
}

/** The reason why the console cannot listen. `code` is that of Node, such as EADDRINUSE. */
export class CannotListenError extends Error {
  readonly code: string;

  constructor(message: string, code: string) {
    super(message);
    this.code = code;
  }
}

/**
 * Serves the console, the metrics and the probes of a broker in a thread of its own. Requests therefore neither delay
 * the broker's event loop nor use up its memory. A thread that ends is started again.
 */
export class BrokerConsole {
  readonly #options: BrokerConsoleOptions;
  #address: string;
  #tls: ThreadOptions["tls"];
  #worker: Worker | undefined;
  #restart: Timer | undefined;
  #stopped = false;

  private constructor(options: BrokerConsoleOptions) {
    this.#options = options;
    this.#address = options.listen;
    this.#tls = options.tls;
  }

  /** @throws CannotListenError */
  static async start(options: BrokerConsoleOptions): Promise<BrokerConsole> {
    const started = new BrokerConsole(options);
    await started.#start();
    return started;
  }

  /** The bound `host:port`. */
  get address(): string {
    return this.#address;
  }

  /** Makes new connections use `material`, also after a restart of the thread. */
  renew(material: TlsMaterial): void {
    this.#tls &&= { ...this.#tls, material };
    this.#worker?.postMessage({ kind: "renewed", material } satisfies ToThread);
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    this.#restart?.cancel();
    await this.#worker?.terminate();
  }

  /** Starts the thread, and resolves when it listens. */
  #start(): Promise<void> {
    const {
      hosts,
      ports,
      readOnly,
      security,
      logger,
      program = packageFile("dist/package/console-thread.js"),
    } = this.#options;
    const data: ThreadOptions = {
      listen: this.#address,
      tls: this.#tls,
      hosts,
      ports,
      balancers: this.#options.balancers,
      others: this.#options.others,
      registry: this.#options.registry,
      v1: this.#options.v1,
      readOnly,
      ...(security !== undefined && { security }),
    };
    const worker = new Worker(program, {
      name: "console",
      workerData: data,
      resourceLimits: { maxOldGenerationSizeMb: HEAP_MIB_MAX, maxYoungGenerationSizeMb: YOUNG_HEAP_MIB_MAX },
    });
    this.#worker = worker;
    return new Promise((resolve, reject) => {
      let failure: unknown;
      let isListening = false;
      worker.on("error", (error) => {
        failure = error;
      });
      worker.once("exit", () => {
        if (isListening) this.#ended(failure);
        else reject(new Error("the thread of the console ended while it started", { cause: failure }));
      });
      worker.on("message", (message: FromThread) => {
        if (message.kind === "question") void this.#answer(worker, message);
        else if (message.kind === "log") logger[message.level](message.fields, message.message);
        else if (message.kind === "audit") this.#options.audit?.(message.change);
        else if (message.kind === "cannotListen") reject(new CannotListenError(message.message, message.code));
        else {
          isListening = true;
          this.#address = message.address;
          // The thread alone does not keep the process running.
          worker.unref();
          resolve();
        }
      });
    });
  }

  #ended(error: unknown): void {
    if (this.#stopped) return;
    const { clock, logger } = this.#options;
    logger.error(
      { error, retryMs: RESTART_PAUSE_MS },
      "the thread of the console ended; the broker goes on, and starts it again",
    );
    this.#restart = clock.after(RESTART_PAUSE_MS, () => {
      this.#start().catch((problem: unknown) => this.#ended(problem));
    });
  }

  async #answer(worker: Worker, { id, question }: Extract<FromThread, { kind: "question" }>): Promise<void> {
    let message: ToThread;
    try {
      message = { kind: "answer", id, answer: await this.#options.broker[question]() };
    } catch (error) {
      message = { kind: "failed", id, message: describeError(error) };
    }
    worker.postMessage(message);
  }
}
