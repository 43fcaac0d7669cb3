/** What the clients of a run with `--jobs` do. */

import { type Flow, type FlowResult, type Job, type JobPlace, QuireError } from "../../../../src/client/index.ts";
import { EPOCH_MS } from "../../../../src/testing/kernel/machine.ts";
import type { RandomStream } from "../../../../src/testing/kernel/random-stream.ts";
import { type IntendedJob, isUnfinished, type JobStory, resultOf } from "../../checkers/jobs/job-story.ts";
import { injectedError } from "../injected-error.ts";
import { SCHEDULE } from "../queues/queue-plan.ts";
import { ignoreRefusal } from "../queues/sim-worker.ts";
import type { ClientLife } from "../sim-client.ts";
import type { JobsObserver } from "./jobs-observer.ts";
import { type JobsGroupPlan, type JobsPlan, type JobsWorkerPlan, OUTPUT, oneOf } from "./jobs-plan.ts";

/** What the clients share. It survives their crashes. */
export interface JobsRun {
  readonly plan: JobsPlan;
  readonly observer: JobsObserver;
  /** The single jobs, and the roots of the flows. */
  readonly sends: IntendedJob[];
  /** The acknowledged jobs whose result has not arrived. */
  readonly awaited: Set<IntendedJob>;
  areFaultsOver: boolean;
  isUnscheduled: boolean;
}

export interface JobsLife extends ClientLife {
  readonly run: JobsRun;
  readonly random: RandomStream;
}

const CHECK_MS = 250;
const OPEN_SENDS_MAX = 4;

export async function sendJobs(life: JobsLife): Promise<void> {
  const { run, random } = life;
  const sendInTurn = async (): Promise<void> => {
    for (; life.isOn(); await life.pause(random.between(0, 2 * OPEN_SENDS_MAX * run.plan.sendMs))) {
      if (run.observer.haveGroupsBegun) await sendOne(life).catch(ignoreRefusal);
    }
  };
  await Promise.all(Array.from({ length: OPEN_SENDS_MAX }, sendInTurn));
}

async function sendOne(life: JobsLife): Promise<void> {
  const { quire, run, random, process } = life;
  const job = random.oneIn(3) ? drawFlow(life, 0) : drawJob(life, drawId(random), []);
  const topic = quire.topic(job.topic);
  run.sends.push(job);
  if (job.children.length === 0 && !random.oneIn(3))
    return acknowledged(life, job, await topic.send(job.name, job.options));
  // A transaction that is cancelled while it commits leaves aborted records.
  const controller = new AbortController();
  const { signal } = controller;
  if (random.oneIn(6))
    process.clock.after(random.between(0, 10), () =>
      controller.abort(new QuireError("CANCELLED", "injected by the plan")),
    );
  const flowOf = (each: IntendedJob): Flow => ({
    ...each.options,
    topic: quire.topic(each.topic),
    group: each.group,
    value: each.name,
    children: each.children.map(flowOf),
  });
  if (job.children.length > 0) return acknowledged(life, job, await quire.sendFlow(flowOf(job), { signal }));
  const { records } = await quire.transaction((tx) => tx.send(topic, job.name, job.options), { signal });
  acknowledged(life, job, records[0] as JobPlace);
}

function acknowledged(
  life: JobsLife,
  job: IntendedJob,
  { partition, offset, children = [] }: JobPlace & Partial<FlowResult>,
): void {
  job.place = { partition, offset };
  if (life.random.oneIn(2)) life.run.awaited.add(job);
  job.children.forEach((child, at) => acknowledged(life, child, children[at] as FlowResult));
}

function drawId(random: RandomStream): IntendedJob["options"] {
  const key = `k${random.below(2)}`;
  return oneOf(
    random,
    {},
    { key, jobId: `unique-${key}`, unique: true },
    { key, jobId: `debounced-${key}`, debounceMs: 1 + random.below(2_000) },
  );
}

function drawFlow(life: JobsLife, depth: number): IntendedJob {
  const { random } = life;
  const length = depth === 0 || (depth === 1 && random.oneIn(4)) ? 1 + random.below(3) : 0;
  const options = {
    ...(depth > 0 && { onFailure: oneOf(random, "fail", "skip", "hold", "ignore") }),
    ...(random.oneIn(8) && { key: "k0", jobId: "unique-k0", unique: true }),
  };
  return drawJob(
    life,
    options,
    Array.from({ length }, () => drawFlow(life, depth + 1)),
  );
}

function drawJob(
  { run, random, process }: JobsLife,
  fixed: IntendedJob["options"],
  children: IntendedJob[],
): IntendedJob {
  const { topic, name: group } = oneOf(random, ...run.plan.groups);
  const options = {
    ...(!random.oneIn(4) && { key: `k${random.below(5)}` }),
    ...(random.oneIn(3) && { tenant: "large" }),
    ...(random.oneIn(4) && { priority: random.below(10) }),
    ...(random.oneIn(5) && fixed.debounceMs === undefined && { delayMs: random.below(4_000) }),
    ...(random.oneIn(10) && { expiresAt: new Date(EPOCH_MS + process.world.nowMs + random.between(4_000, 6_000)) }),
    ...fixed,
  };
  const job = { name: `j${run.observer.intended.size}`, topic, group, options, children };
  run.observer.intended.set(job.name, job);
  return job;
}

export async function awaitResults({ quire, run, isOn, pause }: JobsLife): Promise<void> {
  const asked = new Set<IntendedJob>();
  const wait = async (job: IntendedJob): Promise<void> => {
    asked.add(job);
    const queue = quire.topic(job.topic).queue(job.group);
    const outcome = await queue.result(job.place as JobPlace).catch(({ reason }: QuireError) => reason);
    if (!isOn()) return;
    run.observer.promises.awaited(job, outcome);
    run.observer.count("awaited results");
    run.awaited.delete(job);
    asked.delete(job);
  };
  for (; isOn(); await pause(CHECK_MS)) for (const job of run.awaited) if (!asked.has(job)) void wait(job);
}

export async function workOnJobs(life: JobsLife, group: JobsGroupPlan, plan: JobsWorkerPlan): Promise<void> {
  const topic = life.quire.topic<string>(group.topic);
  const options = { ...group.settings, ...plan.options };
  const handler = (job: Job<string>): Promise<unknown> => handle(life, group, plan, job);
  const started = plan.takesBatches
    ? topic.workBatches(group.name, (_, jobs) => jobs.map(handler), { ...options, batchSize: 4, batchWaitMs: 50 })
    : topic.work(group.name, (_, job) => handler(job), options);
  const worker = await started.catch(ignoreRefusal);
  worker?.done.catch((thrown: unknown) => life.process.handleUncaught(thrown));
  do await life.pause(CHECK_MS);
  while (worker !== undefined && life.isOn() && (life.run.areFaultsOver || !life.random.oneIn(60)));
  await worker?.close({ timeoutMs: oneOf(life.random, 0, 1_000) });
}

async function handle(
  { quire, run, random, process, pause }: JobsLife,
  group: JobsGroupPlan,
  plan: JobsWorkerPlan,
  job: Job<string>,
): Promise<unknown> {
  const { observer } = run;
  const story = observer.storyAt(group.name, job) as JobStory;
  const happens = (onceIn: number): boolean => !run.areFaultsOver && random.oneIn(onceIn);
  observer.promises.starts(story);
  observer.count("handler calls");
  if (story.job.children.length > 0) {
    observer.promises.gotChildren(story, await job.children());
    observer.count("calls for parents");
  }
  if (happens(3 * plan.haltsOnceIn))
    process.world.after(random.between(0, 2 * plan.workMs), "worker crash", () => process.die());
  if (happens(plan.haltsOnceIn) && !process.isPaused) {
    process.pause();
    process.world.after(random.between(0, 3 * plan.options.leaseMs), "resume", () => process.resume());
  }
  if (!run.areFaultsOver) await pause(random.between(0, 2 * plan.workMs));
  if (happens(plan.failsOnceIn)) throw injectedError();
  if (happens(3 * plan.failsOnceIn)) {
    if (Object.values(group.settings.tenantLimits ?? {}).some(Boolean)) job.pauseTenant(1 + random.below(1_000));
    return job.retryAfter(random.below(2_000));
  }
  if (plan.options.transactional) job.tx.send(quire.topic(OUTPUT), job.value);
  story.hasSucceeded = true;
  return resultOf(job.value, group.name, job.lease.id);
}

/** Keeps a schedule, and changes single jobs. After the faults, removes the schedule and the dead letters. */
export async function operateJobs(life: JobsLife): Promise<void> {
  const { quire, run, random } = life;
  const { plan, observer } = run;
  const topic = quire.topic((plan.groups[0] as JobsGroupPlan).topic);
  let isScheduled = false;
  const step = async (): Promise<void> => {
    if (run.areFaultsOver) {
      if ((await quire.schedules()).length > 0) await topic.unschedule(SCHEDULE);
      run.isUnscheduled = true;
      for (const group of plan.groups)
        await quire.topic(group.topic).queue(group.name)[oneOf(random, "retryDead", "discardDead")]("all");
    } else if (isScheduled) await changeJob(life);
    else if (observer.haveGroupsBegun) {
      await topic.schedule(SCHEDULE, SCHEDULE, plan.schedule);
      isScheduled = true;
    }
  };
  for (; life.isOn(); await life.pause(random.between(0, 2 * plan.operationMs))) await step().catch(ignoreRefusal);
}

async function changeJob({ quire, run, random }: JobsLife): Promise<unknown> {
  const wantsDead = random.oneIn(3);
  const story = random.pick(
    run.observer.promises.stories.filter((each) => (wantsDead ? each.stage === "dead" : isUnfinished(each))),
  );
  if (story === undefined) return;
  const queue = quire.topic(story.job.topic).queue(story.group);
  if (wantsDead) return await queue[random.oneIn(4) ? "discardDead" : "retryDead"]([story]);
  if (!random.oneIn(3)) return await queue.reschedule(story, { delayMs: oneOf(random, 0, 500, 3_000) });
  story.mayBeCancelled = true;
  return await queue.cancel(story);
}
