/** A sender or the workers of Quire. A job has the time at which it is due, or 0 at full speed, and its number. */
import { setTimeout as sleep } from "node:timers/promises";
import { bytes, connect } from "../../../src/client/index.js";
import { JOB_BYTES, type JobCounts, type JobPlan, nowMs } from "./job-process.js";

const plan = JSON.parse(process.argv[2] ?? "") as JobPlan;
const quire = await connect({ brokers: [...plan.addresses] });
const topic = quire.topic(plan.topic ?? "jobs", { serializer: bytes });
process.on("disconnect", () => process.exit());
await (plan.role === "worker" ? work() : send());

async function work(): Promise<void> {
  const { workers = 1, concurrency = 1_000, leaseMs, keeps, delayMs } = plan;
  const never = new Promise<void>(() => {});
  const seen = new Set<number>();
  let jobs = 0;
  let latenciesMs: number[] = [];
  const handler = async (value: Uint8Array): Promise<void> => {
    const number = (value as Buffer).readDoubleLE(8);
    jobs += 1;
    if (delayMs !== undefined) seen.add(number);
    // Every seventh job is timed, because reading the clock costs as much as a job.
    const dueMs = delayMs !== undefined || jobs % 7 === 0 ? (value as Buffer).readDoubleLE(0) : 0;
    if (dueMs > 0) latenciesMs.push(nowMs() - dueMs);
    if (keeps === "all" || (keeps === "every second" && number % 2 === 1)) await never;
  };
  await Promise.all(Array.from({ length: workers }, () => topic.work("workers", handler, { concurrency, ...(leaseMs && { leaseMs }) })));
  process.on("message", (question) => {
    if (question === "reset") latenciesMs = [];
    process.send?.({ jobs, repeats: jobs - seen.size, latenciesMs } satisfies JobCounts);
    latenciesMs = [];
  });
  process.send?.({});
}

async function send(): Promise<void> {
  const { keys, delayMs } = plan;
  const value = Buffer.alloc(JOB_BYTES, "x");
  /** `zeroMs` is the time at which job 0 would have been due at this rate. */
  let pace: { readonly perMs: number; readonly zeroMs: number } | undefined;
  let allowed = 0;
  let sent = 0;
  let delay = 0;
  function* jobs(upTo: number): Iterable<Buffer> {
    for (; sent < upTo; sent++) {
      if (delayMs !== undefined) delay = delayMs[0] + Math.floor(Math.random() * (delayMs[1] - delayMs[0]));
      value.writeDoubleLE(pace === undefined ? 0 : pace.zeroMs + sent / pace.perMs + delay, 0);
      value.writeDoubleLE(sent, 8);
      yield value;
    }
  }
  const options = { ...(keys && { key: () => `key-${sent % keys}` }), ...(delayMs && { job: () => ({ delayMs: delay }) }) };
  process.on("message", (order: number | { readonly rate: number }) => {
    allowed = typeof order === "number" ? order : 0;
    pace = typeof order === "number" ? undefined : { perMs: order.rate / 1_000, zeroMs: nowMs() - (sent * 1_000) / order.rate };
  });
  process.send?.({});
  for (; ; await sleep(1)) {
    if (pace !== undefined) void topic.sendAll(jobs(Math.floor((nowMs() - pace.zeroMs) * pace.perMs)), options);
    else if (sent < allowed) await topic.sendAll(jobs(allowed), options);
  }
}
