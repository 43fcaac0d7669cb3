import type { Timer } from "../../../../base/ports.ts";
import type { QueueGroupInfo } from "../../../cluster/queue-info.ts";
import { ALLOCATION_MS } from "../limit-requester.ts";
import type { QueueServices } from "../queue-services.ts";
import { roomFor, type TenantAnswer, type TenantReport } from "./permit-messages.ts";
import type { TenantGate } from "./tenant-gate.ts";

/** The pauses before a request: with news, while permits keep coming, while jobs wait for some, and otherwise. */
const PauseMs = { news: 1, served: 5, waiting: 25, idle: 1_000 } as const;

interface GatedQueue {
  readonly info: QueueGroupInfo;
  readonly dispatchers: ReadonlyMap<number, { readonly tenants: { readonly gate: TenantGate | undefined } }>;
}

/**
 * Carries the reports of one group's partitions on this broker to the controller, one request at a time, and brings
 * back the permits.
 */
export class TenantRequester {
  readonly #queue: GatedQueue;
  readonly #services: QueueServices;
  #next: { readonly timer: Timer; readonly pauseMs: number } | undefined;
  #requests = 0;
  #servedMs = Number.NEGATIVE_INFINITY;
  #hasFailed = false;
  #isAsking = false;
  #isStopped = false;

  constructor(queue: GatedQueue, services: QueueServices) {
    this.#queue = queue;
    this.#services = services;
  }

  /** Plans the next request, or brings it forward. */
  check(): void {
    if (this.#isAsking || this.#isStopped || this.#next?.pauseMs === PauseMs.news) return;
    const pauseMs = this.#pauseMs();
    if (this.#next !== undefined && this.#next.pauseMs <= pauseMs) return;
    this.#next?.timer.cancel();
    this.#next = { pauseMs, timer: this.#services.clock.after(pauseMs, () => this.#ask()) };
  }

  stop(): void {
    this.#isStopped = true;
    this.#next?.timer.cancel();
  }

  #gates(): TenantGate[] {
    return [...this.#queue.dispatchers.values()].flatMap(({ tenants }) => tenants.gate ?? []);
  }

  #pauseMs(): number {
    if (this.#hasFailed) return PauseMs.waiting;
    const gates = this.#gates();
    if (gates.some(({ hasNews }) => hasNews)) return PauseMs.news;
    if (!gates.some(({ isWaiting }) => isWaiting)) return PauseMs.idle;
    return this.#services.clock.monotonicMs() - this.#servedMs < PauseMs.waiting ? PauseMs.served : PauseMs.waiting;
  }

  #ask(): void {
    const { clock, queueCluster, logger } = this.#services;
    const gates = this.#gates();
    this.#next = undefined;
    if (gates.length === 0) return;
    this.#requests += 1;
    this.#isAsking = true;
    let allRows = 0;
    const reports = gates.map((gate) => {
      const { report, rows } = gate.report(roomFor(gates.length, allRows), this.#requests);
      allRows += rows;
      return report;
    });
    const untilMs = clock.monotonicMs() + ALLOCATION_MS;
    const adopt = (answers: readonly TenantAnswer[]): void => {
      this.#hasFailed = answers.some(({ status }) => status === "unknown");
      if (answers.some(({ permits }) => permits !== "")) this.#servedMs = clock.monotonicMs();
      answers.forEach((answer, at) => gates[at]?.answered(reports[at] as TenantReport, answer, untilMs));
    };
    const fail = (error: unknown): void => {
      this.#hasFailed = true;
      logger.debug({ group: this.#queue.info.name, error }, "no permits for tenants were allocated; asking again");
    };
    void queueCluster()
      .requestPermits(this.#queue.info.id, reports)
      .then(adopt, fail)
      .finally(() => {
        this.#isAsking = false;
        this.check();
      });
  }
}
