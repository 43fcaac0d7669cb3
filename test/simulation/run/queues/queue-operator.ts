import { unreachable } from "../../../../src/base/assert.ts";
import { bytes, type Queue } from "../../../../src/client/index.ts";
import type { RandomStream } from "../../../../src/testing/kernel/random-stream.ts";
import type { ClientLife } from "../sim-client.ts";
import { requestOf } from "./queue-facts.ts";
import type { QueueObserver } from "./queue-observer.ts";
import type { Operation, QueuesPlan } from "./queue-plan.ts";
import { ignoreRefusal } from "./sim-worker.ts";

export interface QueueOperatorOptions {
  readonly plan: QueuesPlan;
  readonly random: RandomStream;
  readonly observer: QueueObserver;
  readonly areFaultsOver: () => boolean;
}

const TIDY_MS = 1_000;

/**
 * Sets the schedules and carries out the operations of the plan, which may fail. After the faults, it removes whatever
 * keeps jobs from being finished.
 */
export async function operateQueues(life: ClientLife, options: QueueOperatorOptions): Promise<void> {
  const { plan, random, observer, areFaultsOver } = options;
  const queues = plan.groups.map(({ topic, name }) => life.quire.topic(topic).queue(name));
  while (life.isOn() && !areFaultsOver()) {
    for (const { topic, name, everyMs } of plan.schedules) {
      await life.quire
        .topic(topic, { serializer: bytes })
        .schedule(name, Buffer.from(name), { everyMs })
        .catch(ignoreRefusal);
    }
    await life.pause(random.between(0, 2 * plan.operationMs));
    const operation = random.pick(plan.operations);
    if (operation !== undefined && !areFaultsOver())
      await operate(life, options, operation, random.pick(queues) as Queue).catch(ignoreRefusal);
  }
  // Again and again, because an earlier request may still be on its way.
  while (life.isOn()) {
    await unschedule(life, plan);
    for (const queue of queues) {
      observer.requests.add(requestOf("revive", queue.group, "all"));
      await queue.resume().catch(ignoreRefusal);
      await queue.retryDead("all").catch(ignoreRefusal);
    }
    await life.pause(TIDY_MS);
  }
}

async function unschedule({ quire }: ClientLife, { schedules }: QueuesPlan): Promise<void> {
  for (const { topic, name } of schedules) await quire.topic(topic).unschedule(name).catch(ignoreRefusal);
}

async function operate(
  life: ClientLife,
  { plan, random, observer }: QueueOperatorOptions,
  operation: Operation,
  queue: Queue,
): Promise<unknown> {
  const request = (kind: Parameters<typeof requestOf>[0], target: string): unknown =>
    observer.requests.add(requestOf(kind, queue.group, target));
  const open = observer
    .openJobs(queue.group)
    .map(({ partition, job }) => ({ partition, offset: job.record.offset, jobId: job.record.jobId, stage: job.stage }));
  switch (operation) {
    case "cancel": {
      const job =
        (random.oneIn(2) ? random.pick(open.filter(({ stage }) => stage === "leased")) : undefined) ??
        random.pick(open);
      if (job === undefined) return undefined;
      request("cancel", job.jobId || `${job.partition}/${job.offset}`);
      return await queue.cancel(job.jobId || job);
    }
    case "drain":
      request("drain", "all");
      return await queue.drain();
    case "pause":
      await queue.pause();
      await life.pause(random.between(0, 10_000));
      return await queue.resume();
    case "retry":
    case "discard": {
      const places = open.filter(({ stage }) => stage === "dead" && random.oneIn(2));
      for (const { partition, offset } of places)
        request(operation === "retry" ? "revive" : "forget", `${partition}/${offset}`);
      return await (operation === "retry" ? queue.retryDead(places) : queue.discardDead(places));
    }
    case "delete":
      // The next worker that starts creates the group again.
      return await queue.delete();
    case "unschedule":
      await unschedule(life, plan);
      return await life.pause(random.between(0, 3_000));
    case "look":
      await queue.describe();
      return await queue.jobs(random.pick(["waiting", "delayed", "running", "retrying", "dead"] as const) ?? "waiting");
    default:
      return unreachable(operation);
  }
}
