/**
 * A worker for each group of `JOB_GROUPS`, in one process: `worker-program BROKERS TOPIC LEASE_MS`. Prints each action
 * on standard output before the next one, so that all actions are known after a kill. SIGTERM closes the workers.
 */

import { writeSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { connect, type Job, text } from "quiremq";
import { JOB_GROUPS, throwsFor, type WorkerAction } from "./check-jobs.ts";
import { nowMs } from "./member-process.ts";

const [brokers = "", name = "", leaseMs = ""] = process.argv.slice(2);

/** Long enough that every fault meets running jobs. */
const WORK_MS = 400;

async function handle(group: string, value: string, job: Job<string>): Promise<void> {
  const { partition, offset, key = "", attempt } = job;
  const print = (kind: WorkerAction["kind"]): void => {
    const action: WorkerAction = {
      kind,
      atMs: nowMs(),
      group,
      partition,
      offset,
      key,
      value,
      attempt,
      lease: job.lease.id,
    };
    writeSync(1, `${JSON.stringify(action)}\n`);
  };
  print("began");
  void job.settled.then(print);
  await sleep(WORK_MS * Math.random());
  print(throwsFor(value, attempt) ? "threw" : "succeeded");
  if (throwsFor(value, attempt)) throw new Error("planned");
}

// Before the connection, so that a worker that is stopped while it starts also ends cleanly.
const stopped = new Promise((resolve) => process.once("SIGTERM", resolve));
const quire = await connect({ brokers: brokers.split(","), adminTimeoutMs: 60_000 });
const topic = quire.topic<string>(name, { serializer: text });
for (const group of Object.keys(JOB_GROUPS))
  await topic.work(group, (value, job) => handle(group, value, job), { concurrency: 30, leaseMs: Number(leaseMs) });
await stopped;
await quire.close();
