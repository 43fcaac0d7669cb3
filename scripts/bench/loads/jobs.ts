/** The loads of queue groups. */
import { setTimeout as sleep } from "node:timers/promises";
import type { QueueOptions } from "../../../src/client/index.ts";
import { until } from "../../../test/support/until.ts";
import { startCluster } from "../cluster.ts";
import { startWorker } from "../programs.ts";
import { type Load, type Meter, perSecond, quantile, type Setup, type Turn, type Work, warmUp } from "../scenario.ts";
import type { JobCalls, JobPlan } from "./job-program.ts";

const PROGRAM = new URL("job-program.ts", import.meta.url);
const JOB_BYTES = 100;
const PARTITIONS = 6;
/**
 * Under this load, five processes share the cores with V8's compiler, which then takes this long to optimize the
 * brokers.
 */
const WARM_UP_SECONDS = 30;
const POLL_MS = 50;

interface JobSystem {
  readonly plan: Omit<JobPlan, "jobBytes">;
  /** How many jobs the sender may be ahead of the worker. */
  readonly backlog: number;
  readonly meter: Meter;
  readonly unit?: "jobs" | "flows";
}

/** Runs a sender and a worker at full speed, each in its own process. A turn ends when the worker has got all jobs. */
export async function sendAndWork(setup: Setup, { plan, backlog, meter, unit = "jobs" }: JobSystem): Promise<Turn> {
  const [worker, sender] = [startWorker<JobCalls>(PROGRAM, "worker"), startWorker<JobCalls>(PROGRAM, "sender")];
  await worker.call("work", { ...plan, jobBytes: JOB_BYTES });
  await sender.call("prepareSender", { ...plan, jobBytes: JOB_BYTES });
  const ahead = setup.isSmoke ? 1_000 : backlog;
  const run = async (durationMs: number): Promise<Work> => {
    const [before, startMs] = [await worker.call("received"), performance.now()];
    do {
      await sender.call("sendUpTo", (await worker.call("received")) + ahead);
      await sleep(POLL_MS);
    } while (performance.now() < startMs + durationMs);
    const sent = await sender.call("pause");
    await until(async () => (await worker.call("received")) >= sent, "the worker has got all jobs");
    return { count: sent - before, figures: { [`${unit}/s`]: perSecond(sent - before, startMs) } };
  };
  return await warmUp(setup, { warmUpSeconds: WARM_UP_SECONDS, meter, run });
}

export const jobs =
  (choices: Pick<JobPlan, "keys" | "tenants" | "hasResults">, settings: QueueOptions = {}): Load =>
  async (setup) => {
    const cluster = await startCluster(setup);
    const topic = await cluster.createTopic("jobs", { partitions: PARTITIONS });
    await topic.queue("workers").create(settings);
    const plan = {
      system: "quire",
      addresses: cluster.local.addresses,
      library: setup.build.client,
      ...choices,
    } as const;
    return await sendAndWork(setup, { plan, backlog: 200_000, meter: cluster.meter("job") });
  };

export const flows: Load = async (setup) => {
  const cluster = await startCluster(setup);
  for (const name of ["parents", "children"]) await cluster.createTopic(name, { partitions: PARTITIONS });
  const plan = { system: "quireFlows", addresses: cluster.local.addresses, library: setup.build.client } as const;
  return await sendAndWork(setup, { plan, backlog: 5_000, meter: cluster.meter("flow"), unit: "flows" });
};

/** Sends all jobs before the first is due. They exceed the brokers' caches, and run far from the order of the log. */
export const delayedJobs: Load = async (setup) => async () => {
  const { count, leadMs, spreadMs } = setup.isSmoke
    ? { count: 1_000, leadMs: 500, spreadMs: 500 }
    : { count: 1_000_000, leadMs: 20_000, spreadMs: 50_000 };
  await using cluster = await startCluster(setup);
  const topic = await cluster.createTopic("jobs", { partitions: PARTITIONS });
  const dueMsOf = (value: Uint8Array): number => (value as Buffer).readDoubleLE();
  const lateMs: number[] = [];
  await topic.work("workers", (value) => void lateMs.push(Date.now() - dueMsOf(value)), { concurrency: 1_000 });
  function* values(firstMs: number): Iterable<Buffer> {
    const value = Buffer.alloc(JOB_BYTES, "x");
    for (let sent = 0; sent < count; sent++) {
      value.writeDoubleLE(firstMs + Math.floor(Math.random() * spreadMs));
      yield value;
    }
  }
  return await cluster.meter("job")(async () => {
    lateMs.length = 0;
    await topic.sendAll(values(Date.now() + leadMs), { job: (value) => ({ deliverAt: new Date(dueMsOf(value)) }) });
    await until(() => lateMs.length >= count, "all delayed jobs have run");
    return {
      count,
      figures: { "late by, p99, ms": quantile(lateMs, 0.99), "late by, p50, ms": quantile(lateMs, 0.5) },
    };
  });
};
