import type { Clock, Timer } from "../../base/ports.ts";
import { checkNumber } from "../options/option-checks.ts";
import type { Job } from "../queue/job.ts";
import { CLOSE_MS, type Worker } from "../queue/worker.ts";
import { calendarOf } from "../shared/calendar-of.ts";

type Respond<Value> = (value: Value, job: Job<Value>) => Promise<void>;

/**
 * Knows which workers of a client are responders, and closes them last. A handler that still runs may send a request
 * that only this process answers.
 */
export class Responders {
  readonly #clock: Clock;
  /** The requests that each responder is running. */
  readonly #running = new WeakMap<Worker, ReadonlySet<Promise<void>>>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  async start<Value>(
    respond: (job: Job<Value>) => Promise<void>,
    startWorker: (handler: Respond<Value>) => Promise<Worker>,
  ): Promise<Worker> {
    const running = new Set<Promise<void>>();
    const worker = await startWorker((_, job) => {
      const responding: Promise<void> = respond(job).finally(() => running.delete(responding));
      running.add(responding);
      return responding;
    });
    this.#running.set(worker, running);
    return worker;
  }

  /**
   * Closes workers within a common time limit. A responder stays open until `consumersClosed` has resolved, and the
   * handlers that the other workers are running now have ended. Later requests do not keep it open, because a busy
   * process would never close.
   *
   * @throws QuireError INVALID_SETTING
   */
  async closeLast(
    workers: readonly Worker[],
    limitMs = CLOSE_MS.value,
    consumersClosed?: Promise<unknown>,
  ): Promise<void> {
    // `Quire.close` also takes Infinity.
    const timeoutMs = Math.min(limitMs, CLOSE_MS.max);
    const awaited = new Map<Worker, Promise<unknown>>();
    const closed: Promise<void>[] = [];
    for (const worker of workers) {
      const requests = this.#running.get(worker);
      const closing = requests === undefined ? worker.close({ timeoutMs }) : undefined;
      if (closing !== undefined) closed.push(closing);
      if (worker.running > 0) awaited.set(worker, closing ?? Promise.allSettled(requests ?? []));
    }
    for (const responder of workers.filter((worker) => this.#running.has(worker))) {
      const callers = [...awaited].flatMap(([worker, ended]) => (worker === responder ? [] : [ended]));
      closed.push(
        this.#closeAfter(responder, consumersClosed === undefined ? callers : [...callers, consumersClosed], timeoutMs),
      );
    }
    await Promise.all(closed);
  }

  async #closeAfter(responder: Worker, callers: readonly Promise<unknown>[], timeoutMs: number): Promise<void> {
    if (callers.length === 0) return await responder.close({ timeoutMs });
    checkNumber("timeoutMs", timeoutMs, CLOSE_MS);
    let timer: Timer | undefined;
    const timedOut = new Promise<void>((resolve) => {
      timer = calendarOf(this.#clock).after(timeoutMs, () => resolve(responder.close({ timeoutMs: 0 })));
    });
    await Promise.race([Promise.allSettled(callers), timedOut]);
    await responder.close({ timeoutMs });
    timer?.cancel();
  }
}
