/** A consumer and a worker that read the source topic, and write an effect of each record through `tx`. */

import {
  bytes,
  HandlerFailure,
  type Job,
  QuireError,
  type ReceivedRecord,
  type Transaction,
} from "../../../../src/client/index.ts";
import { injectedError } from "../injected-error.ts";
import { ignoreRefusal } from "../queues/sim-worker.ts";
import type { ClientLife } from "../sim-client.ts";
import type { ClientContext } from "./client-context.ts";
import { wholeValue } from "./observed-partition.ts";
import { EFFECTS, type HandlerPlan, MEMBERS_GROUP, QUEUE_GROUP, SOURCE } from "./transaction-plan.ts";
import type { Begun } from "./transaction-recorder.ts";

interface Running {
  readonly done: Promise<unknown>;
  close(options: { readonly timeoutMs: number }): Promise<unknown>;
}

const CHECK_MS = 250;
/** No job becomes a dead letter. */
const JOB_RETRIES = { attempts: 1_000_000, lostLeases: 1_000_000, delayMsMin: 10, delayMsMax: 200 };

export function runConsumer(life: ClientLife, context: ClientContext, plan: HandlerPlan): Promise<void> {
  const { timeoutMs: sessionTimeoutMs, commitIntervalMs } = plan;
  const options = {
    serializer: bytes,
    transactional: true,
    sessionTimeoutMs,
    commitIntervalMs,
    retries: { attempts: 3, delayMsMin: 10, delayMsMax: 100 },
  } as const;
  return keepRunning(life, context, plan, () =>
    life.quire.consume<Uint8Array>(
      MEMBERS_GROUP,
      { topics: [SOURCE] },
      (record, { tx }) => handle(life, context, plan, beginEffect(context, MEMBERS_GROUP, record), tx),
      options,
    ),
  );
}

export function runWorker(life: ClientLife, context: ClientContext, plan: HandlerPlan): Promise<void> {
  const handler = (_: Uint8Array, job: Job<Uint8Array>): unknown => {
    const begun = beginEffect(context, QUEUE_GROUP, job);
    void job.settled.then((verdict) => {
      if (begun.transaction.outcome === "unknown" && verdict !== "unknown")
        begun.transaction.outcome = verdict === "lost" ? "aborted" : "committed";
    });
    return handle(life, context, plan, begun, job.tx);
  };
  const options = { transactional: true, concurrency: 5, leaseMs: plan.timeoutMs, retries: JOB_RETRIES };
  return keepRunning(life, context, plan, () =>
    life.quire.topic(SOURCE, { serializer: bytes }).work(QUEUE_GROUP, handler, options),
  );
}

/** Records that a group has got a record, and begins the transaction with its effect. */
export function beginEffect(
  { client, random, recorder, topics }: ClientContext,
  group: string,
  record: Pick<ReceivedRecord<Uint8Array>, "partition" | "offset" | "valueBytes">,
): Begun {
  const { offset } = record;
  const partition = `${SOURCE}/${record.partition}`;
  recorder.read({
    reader: client,
    partition,
    records: [{ offset, value: wholeValue(record.valueBytes) }],
    range: undefined,
  });
  return recorder.begin({
    client,
    random,
    topics: topics.filter(({ name }) => name === EFFECTS),
    recordsMax: 2,
    source: { group, partition, offset },
  });
}

/** Starts a consumer or a worker, closes it, and starts the next one until the client ends. */
async function keepRunning(
  life: ClientLife,
  { random, areFaultsOver }: ClientContext,
  plan: HandlerPlan,
  start: () => Promise<Running>,
): Promise<void> {
  const { process } = life;
  while (life.isOn()) {
    const running = await start().catch(ignoreRefusal);
    let hasEnded = running === undefined;
    running?.done.catch((thrown: unknown) => {
      hasEnded = true;
      if (!(thrown instanceof HandlerFailure || thrown instanceof QuireError)) process.handleUncaught(thrown);
    });
    const untilMs = process.clock.monotonicMs() + random.between(0, 2 * plan.stayMs);
    do await life.pause(CHECK_MS);
    while (life.isOn() && !hasEnded && (areFaultsOver() || process.clock.monotonicMs() < untilMs));
    await running?.close({ timeoutMs: random.pick([0, 300, 10_000]) ?? 0 });
  }
}

/** Sends the effect. During the faults, it may then throw, and kill or pause its process. */
function handle(
  life: ClientLife,
  { random, recorder, areFaultsOver }: ClientContext,
  plan: HandlerPlan,
  begun: Begun,
  tx: Transaction,
): unknown {
  const { process, quire } = life;
  for (const { topic, partition, value } of begun.writes)
    tx.send(quire.topic(topic, { serializer: bytes }), value, { partition });
  if (areFaultsOver()) return recorder.requested(begun);
  // The delays let the fault hit any step of the commit.
  const delayMs = plan.commitIntervalMs + random.between(0, 30);
  if (random.oneIn(plan.crashesOnceIn)) process.world.after(delayMs, "handler crash", () => process.die());
  if (random.oneIn(plan.pausesOnceIn)) {
    process.world.after(delayMs, "handler pause", () => process.pause());
    process.world.after(delayMs + random.between(0, 2 * plan.timeoutMs), "resume", () => process.resume());
  }
  const end = (): void => {
    if (random.oneIn(plan.throwsOnceIn)) throw injectedError();
    recorder.requested(begun);
  };
  return plan.workMs === 0 ? end() : life.pause(random.between(0, 2 * plan.workMs)).then(end);
}
