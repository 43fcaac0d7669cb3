import { bytes, type SendJobOptions } from "../../../../src/client/index.ts";
import type { RandomStream } from "../../../../src/testing/kernel/random-stream.ts";
import { collidingKeys } from "../../../support/colliding-keys.ts";
import { lotHeader } from "../../checkers/queues/lots.ts";
import { digestOf, type HistoryRecorder, outcomeOf } from "../history-recorder.ts";
import type { ClientLife } from "../sim-client.ts";
import type { QueueObserver } from "./queue-observer.ts";
import type { SenderPlan } from "./queue-plan.ts";

export interface JobSenderOptions {
  readonly plan: SenderPlan;
  readonly random: RandomStream;
  readonly recorder: HistoryRecorder;
  readonly observer: QueueObserver;
}

/** The number of open sends at which a sender waits. */
const OPEN_SENDS_MAX = 100;
/** Such a job is not due within a run, so retention carries it forward. */
const FAR_MS = 86_400_000;
/** Three keys each share a hash, so that the order of a key does not rest on it. */
const KEYS = Array.from({ length: 17 }, (_, hash) => collidingKeys(3, hash)).flat();

/** Sends jobs with unique values and the options of the plan, whatever their outcome. */
export async function sendJobs(
  life: ClientLife,
  { plan, random, recorder, observer }: JobSenderOptions,
): Promise<void> {
  const topic = life.quire.topic(plan.topic.name, { serializer: bytes });
  const client = `${life.process.name}-${life.number}`;
  const openSends = new Set<Promise<void>>();
  life.process.onDeath(() => recorder.clientDied(client));
  let count = 0;

  const send = async (partition: number): Promise<void> => {
    const value = `${client}-${count++}`;
    const key = random.oneIn(10) ? undefined : KEYS[random.below(plan.keys) % KEYS.length];
    const body = Buffer.from(value.padEnd(random.below(random.oneIn(30) ? 20_000 : 100), "."));
    const sentMs = observer.time.nowMs();
    const options = drawOptions(random, plan, sentMs);
    const { priority = 0, delayMs = 0, deliverAt, expiresAt, jobId = "" } = options;
    observer.sent.set(value, {
      sentMs,
      priority,
      delayMs,
      deliverAtMs: deliverAt?.getTime() ?? 0,
      expiresMs: expiresAt?.getTime() ?? 0,
      jobId,
    });
    const settle = recorder.send({
      client,
      partition: `${plan.topic.name}/${partition}`,
      value,
      digest: digestOf(key ?? "", body),
      acks: "quorum",
      mayRepeat: false,
    });
    await topic
      .send(body, { ...options, ...(key !== undefined && { key }), headers: lotHeader(value), partition })
      .then(
        ({ offset }) => settle({ kind: "acknowledged", offset, term: 0 }),
        (thrown: unknown) => settle(outcomeOf(thrown)),
      );
  };

  while (life.isOn()) {
    const step = Math.round(observer.time.nowMs() / plan.pauseMs);
    const partition = plan.isInStep ? step % plan.topic.partitions : random.below(plan.topic.partitions);
    for (let left = plan.jobsPerCall; left > 0; left--) {
      const sent: Promise<void> = send(partition).finally(() => openSends.delete(sent));
      openSends.add(sent);
    }
    await life.pause(
      plan.isInStep ? (step + 1) * plan.pauseMs - observer.time.nowMs() : random.between(0, 2 * plan.pauseMs),
    );
    if (openSends.size >= OPEN_SENDS_MAX) await Promise.race(openSends);
  }
  await Promise.all(openSends);
}

function drawOptions(random: RandomStream, plan: SenderPlan, nowMs: number): SendJobOptions {
  const has = (onceIn: number): boolean => onceIn > 0 && random.oneIn(onceIn);
  const delayMs = random.oneIn(10) ? FAR_MS : 1 + random.below(15_000);
  return {
    ...(has(plan.priorityOnceIn) && { priority: random.below(10) }),
    ...(has(plan.delayOnceIn) && (random.oneIn(2) ? { delayMs } : { deliverAt: new Date(nowMs + delayMs) })),
    ...(has(plan.expiryOnceIn) && { expiresAt: new Date(nowMs + random.below(8_000)) }),
    ...(has(plan.jobIdOnceIn) && { jobId: `id-${random.below(30)}`, deduplicateMs: random.pick([500, 5_000, 60_000]) }),
  };
}
