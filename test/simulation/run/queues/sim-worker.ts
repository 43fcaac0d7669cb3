import { bytes, type Job, QuireError } from "../../../../src/client/index.ts";
import type { RandomStream } from "../../../../src/testing/kernel/random-stream.ts";
import type { CallResult, HandlerCall } from "../../checkers/queues/handler-calls.ts";
import { injectedError } from "../injected-error.ts";
import type { ClientLife } from "../sim-client.ts";
import { valueIn } from "./queue-facts.ts";
import type { QueueObserver } from "./queue-observer.ts";
import type { QueueGroupPlan, WorkerPlan } from "./queue-plan.ts";

export interface SimWorkerOptions {
  readonly group: QueueGroupPlan;
  readonly plan: WorkerPlan;
  readonly random: RandomStream;
  readonly observer: QueueObserver;
  /** After the faults, the worker stays and its handler succeeds. */
  readonly areFaultsOver: () => boolean;
}

/** What a handler does with a job. */
export interface Behaviour {
  readonly workMs: number;
  readonly result: Exclude<CallResult, "stopped">;
  /** The delay of a postponed job. */
  readonly delayMs: number;
}

const CHECK_MS = 250;

/**
 * Starts a worker, closes it, and starts the next one until the client ends. `groupIdOf` returns the id of the group
 * that a worker has joined.
 */
export async function runWorker(
  life: ClientLife,
  options: SimWorkerOptions,
  groupIdOf: (workerId: string) => number,
): Promise<void> {
  const { group, plan, random, areFaultsOver } = options;
  const { concurrency, leaseMs, timeoutMs } = plan;
  const { clock } = life.process;
  const topic = life.quire.topic(group.topic, { serializer: bytes });
  while (life.isOn()) {
    if (!areFaultsOver() && random.oneIn(2)) await life.pause(random.between(0, 2 * plan.awayMs));
    let groupId = 0;
    const handler = (_: Uint8Array, job: Job<Uint8Array>): unknown => handle(life, options, groupId, job);
    const worker = await topic
      .work(group.name, handler, { ...group.settings, from: group.from, concurrency, leaseMs, timeoutMs })
      .catch(ignoreRefusal);
    if (worker === undefined) {
      await life.pause(CHECK_MS);
      continue;
    }
    groupId = groupIdOf(worker.id);
    let hasEnded = false;
    worker.done.catch((thrown: unknown) => {
      hasEnded = true;
      if (!(thrown instanceof QuireError && thrown.reason === "GROUP_NOT_FOUND")) life.process.handleUncaught(thrown);
    });
    const untilMs = clock.monotonicMs() + random.between(0, 2 * plan.stayMs);
    while (life.isOn() && !hasEnded && (areFaultsOver() || clock.monotonicMs() < untilMs)) await life.pause(CHECK_MS);
    await worker.close({ timeoutMs: random.pick([0, 300, 30_000]) ?? 0 });
  }
}

export function ignoreRefusal(thrown: unknown): undefined {
  if (thrown instanceof QuireError) return undefined;
  throw thrown;
}

/** Draws what a handler does. It may also kill or pause the worker's process. */
export function drawBehaviour({ process }: ClientLife, { plan, random, areFaultsOver }: SimWorkerOptions): Behaviour {
  if (areFaultsOver()) return { workMs: 0, result: "succeeded", delayMs: 0 };
  const has = (onceIn: number): boolean => onceIn > 0 && random.oneIn(onceIn);
  if (has(plan.crashesOnceIn))
    process.world.after(random.between(0, 2 * plan.workMs), "worker crash", () => process.die());
  if (has(plan.pausesOnceIn) && !process.isPaused) {
    process.pause();
    process.world.after(random.between(0, 3 * plan.leaseMs), "resume", () => process.resume());
  }
  return {
    workMs: has(plan.hangsOnceIn) ? random.between(0, 20_000) : random.between(0, 2 * plan.workMs),
    result: has(plan.throwsOnceIn)
      ? "threw"
      : has(plan.postponesOnceIn)
        ? "postponed"
        : has(plan.rejectsOnceIn)
          ? "rejected"
          : "succeeded",
    delayMs: random.oneIn(4) ? 0 : random.below(8_000),
  };
}

function handle(life: ClientLife, options: SimWorkerOptions, group: number, job: Job<Uint8Array>): unknown {
  const { process } = life;
  const { observer, plan, random } = options;
  const { topic, partition, offset, attempt, priority } = job;
  if (!process.isAlive) return undefined;
  const call: HandlerCall = {
    lease: job.lease.id,
    attempt,
    priority,
    value: valueIn(job.valueBytes),
    knowsLease: true,
    mayTimeOut: plan.timeoutMs > 0,
  };
  void job.settled.then(observer.began({ group, topic, partition, offset }, call, process.name));
  const { workMs, result, delayMs } = drawBehaviour(life, options);
  const end = (): void => {
    call.result = result;
    if (result === "threw") throw injectedError();
    if (result === "rejected") job.deadLetter("injected by the plan");
    if (result !== "postponed") return;
    call.notBeforeMs = observer.time.nowMs() + delayMs;
    job.retryAfter(delayMs);
  };
  if (workMs === 0) return end();
  if (random.oneIn(5)) job.progress(random.fraction());
  if (random.oneIn(2)) return life.pause(workMs).then(end);
  const aborted = new Promise((resolve) => job.signal.addEventListener("abort", resolve, { once: true }));
  return Promise.race([life.pause(workMs), aborted]).then(() => {
    if (job.signal.aborted) call.result = "stopped";
    else end();
  });
}
