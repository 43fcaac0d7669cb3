/** An ordered queue group with delayed and failing jobs, and jobs with ids. */

import type { Job, SendOptions, WorkOptions } from "../../../../src/client/index.ts";
import { EPOCH_MS } from "../../../../src/testing/kernel/machine.ts";
import { Reading } from "../../checkers/ledger/reading.ts";
import { nameOf, type Place, type Sent } from "../../checkers/ledger/sent.ts";
import { violation } from "../../checkers/violation.ts";
import { injectedError } from "../injected-error.ts";
import { ignoreRefusal } from "../queues/sim-worker.ts";
import {
  type Cast,
  drawKey,
  HOUR_MS,
  happens,
  type Life,
  noteOutcome,
  notForMqtt,
  pace,
  type Stage,
  sendInBursts,
  type TopicWorkload,
} from "../stage/stage.ts";

/** No job becomes a dead letter. */
const retries = { attempts: 1_000, delayMsMin: 50, delayMsMax: 1_000, lostLeases: 1_000 };
const ORDERED = { order: "key", retries } as const;
const UNORDERED = { order: "none", delivery: "at least once", hasDelays: true, hasExpiry: true } as const;
const REMOTE_MS = 300 * 24 * HOUR_MS;

/** A handler call whose result was accepted, so that its lease has lasted from its start to its end. */
interface Call {
  readonly sent: Sent;
  readonly startMs: number;
  readonly endMs: number;
}

export const orderedWorkload: TopicWorkload = {
  topic: "ordered",
  begin: (stage) => [
    {
      writers: { s1: sendOrdered, s2: sendOrdered },
      check: () => stage.grown && stage.ledger.checkPlaces(stage.grown),
    },
    orderedGroup(stage),
  ],
};

/** Two workers of a queue group with order by key. */
export function orderedGroup({ ledger }: Stage): Cast {
  const group = ledger.reading("the ordered group", { ...UNORDERED, order: "key" });
  const calls: Call[] = [];
  const worker = (life: Life): Promise<void> => work(life, "ordered", ORDERED, group, calls);
  return {
    prepare: ({ topic }) => topic.queue("ordered").create(ORDERED),
    readers: { w1: worker, w2: worker },
    check: () => checkOneAtATime(calls),
  };
}

/** One worker of a queue group without an order. */
export function unorderedGroup({ ledger }: Stage): Cast {
  const group = ledger.reading("the queue group", UNORDERED);
  return {
    prepare: ({ topic }) => topic.queue("unordered").create({ retries }),
    readers: { worker: (life) => work(life, "unordered", { retries }, group) },
  };
}

export function sendOrdered(life: Life): Promise<void> {
  const { stage, topic, random } = life;
  return sendInBursts(life, 400, () => {
    const kind = random.oneIn(40) ? "remote" : random.oneIn(5) ? "delayed" : "plain";
    const delayMs = { plain: undefined, delayed: 1 + random.below(5_000), remote: REMOTE_MS }[kind];
    const sent = stage.ledger.begin(notForMqtt(drawKey(life, 5)), kind, { delayMs });
    stage.count("jobs with options");
    return noteOutcome(sent, topic.send(sent.value, { key: sent.key, delayMs }));
  });
}

/** Some of these jobs expire before a group reaches them. Readers of the log get them all the same. */
export function sendExpiring(life: Life): Promise<void> {
  const { stage, topic, random } = life;
  return sendInBursts(life, 800, () => {
    const expiresMs = random.oneIn(2) ? 1 + random.below(3_000) : undefined;
    const sent = stage.ledger.begin(drawKey(life, 3), "plain", { expiresMs });
    const expiresAt = expiresMs === undefined ? undefined : new Date(EPOCH_MS + stage.world.nowMs + expiresMs);
    stage.count("jobs that may expire");
    return noteOutcome(sent, topic.send(sent.value, { key: sent.key, expiresAt }));
  });
}

async function work(life: Life, group: string, options: WorkOptions, ran: Reading, calls?: Call[]) {
  const { stage, topic, random } = life;
  const askedMs = stage.world.nowMs;
  const handler = async (value: string, job: Job<string>): Promise<void> => {
    const startMs = stage.world.nowMs;
    // A job has started when its first lease was lost, even if no handler got it.
    ran.start(value, job.attempt > 1 ? 0 : askedMs);
    stage.count(`calls of the group ${group}`);
    await life.pause(random.between(0, stage.areFaultsOver ? 20 : 300));
    const call = { sent: stage.ledger.byValue.get(value) as Sent, startMs, endMs: stage.world.nowMs };
    void job.settled.then((verdict) => verdict === "accepted" && calls?.push(call));
    if (happens(life, 5)) throw injectedError();
    ran.finish(value);
  };
  const worker = await topic.work(group, handler, { ...options, concurrency: 10, leaseMs: 2_000 });
  worker.done.catch((thrown: unknown) => life.process.handleUncaught(thrown));
  while (life.isOn() && !happens(life, 60)) await life.pause(250);
  await worker.close({ timeoutMs: 1_000 });
}

function checkOneAtATime(calls: readonly Call[]): void {
  const last = new Map<string, Call>();
  for (const call of calls.toSorted((a, b) => a.startMs - b.startMs)) {
    const { key, terms, place } = call.sent;
    // A writer that knows no fences has a key in the parent and in the child at the same time.
    const lane = terms.followsFences === false ? `${key} in ${place?.partition}` : key;
    const before = last.get(lane);
    if (before !== undefined && before.sent !== call.sent && before.endMs > call.startMs) {
      const [expected, actual] = [before, call].map(
        ({ sent, startMs, endMs }) => `${nameOf(sent)} from ${startMs} to ${endMs}`,
      );
      throw violation("a key runs one job at a time", call.sent.key, `only ${expected}`, `also ${actual}`);
    }
    last.set(lane, call);
  }
}

/**
 * The group `paused` begins when the senders have ended, so that exactly one job of each id is left for it. The group
 * `live` works all the time.
 */
export const idsWorkload: TopicWorkload = {
  topic: "ids",
  begin(stage) {
    const [paused, live] = ["the paused group", "the live group"].map(
      (name) => new Reading(name, UNORDERED, stage.ledger),
    ) as [Reading, Reading];
    let isDrained = false;
    const drain = async (life: Life): Promise<void> => {
      await life.pause(500);
      if (stage.grown === undefined || isDrained) return;
      // A transaction returns before an ancestor knows of its replacements. Their jobs run only after that.
      if (idsWithoutJob(stage, live, spansPartitions).length > 0) return;
      const queue = life.topic.queue("paused");
      await queue.resume();
      const { waiting, delayed, running, retrying, unfiltered, unreportedPartitions } = await queue.describe();
      isDrained = waiting + delayed + running + retrying + unfiltered + unreportedPartitions === 0;
    };
    return [
      {
        async prepare({ topic }) {
          for (const group of ["live", "paused"]) await topic.queue(group).create({ retries });
          await topic.queue("paused").pause();
        },
        writers: { s1: sendWithIds, s2: sendWithIds },
        readers: {
          w1: (life) => work(life, "live", { retries }, live),
          w2: (life) => work(life, "paused", { retries }, paused),
          drain,
        },
        *goals() {
          yield ["one job of each id runs", () => [paused, live].flatMap((ran) => idsWithoutJob(stage, ran))];
          yield ["the paused group becomes empty", () => (isDrained ? [] : ["it has jobs"])];
        },
        check() {
          for (const [id, all] of stage.ledger.byKey) {
            checkOneJob(id, all, paused);
            if (id.startsWith("deduplicated")) checkOneJob(id, all, live);
          }
        },
      },
    ];
  },
};

/** Both senders share the deduplicated and the unique ids. New ids keep coming, so that some begin in a child. */
async function sendWithIds(life: Life): Promise<void> {
  const { stage, topic, quire, random } = life;
  const sendInTurn = async (lane: number): Promise<void> => {
    for (; life.isOn(); await pace(life, 400)) {
      const number = random.below(4 + Math.floor(stage.world.nowMs / 1_000));
      const options = random.pick<SendOptions>([
        { jobId: `deduplicated-${number}`, deduplicateMs: HOUR_MS },
        { jobId: `unique-${number}`, unique: true },
        { jobId: `replacing-${life.name}-${lane}-${number % 4}`, debounceMs: 1 + random.below(1_000) },
      ]) as SendOptions & { readonly jobId: string };
      const sent = stage.ledger.begin(options.jobId);
      const inTransaction = async (): Promise<Place> =>
        (await quire.transaction((tx) => tx.send(topic, sent.value, options))).records[0] as Place;
      await noteOutcome(sent, random.oneIn(5) ? inTransaction() : topic.send(sent.value, options)).catch(ignoreRefusal);
    }
  };
  await Promise.all([0, 1, 2].map(sendInTurn));
}

/** Of a replacing id, only the newest acknowledged job and those with an unknown outcome may be the last one. */
function candidatesOf(id: string, all: readonly Sent[]): Sent[] {
  const newest = all.findLast(({ outcome }) => outcome === "acknowledged");
  const isReplacing = id.startsWith("replacing");
  return all.filter(
    (sent) => sent.outcome === "unknown" || (isReplacing ? sent === newest : sent.outcome !== "failed"),
  );
}

const spansPartitions = (all: readonly Sent[]): boolean => new Set(all.map(({ place }) => place?.partition)).size > 1;

const idsWithoutJob = (
  { ledger }: Stage,
  { name, finished }: Reading,
  counts = (_all: readonly Sent[]) => true,
): string[] =>
  [...ledger.byKey].flatMap(([id, all]) =>
    counts(all) &&
    all.some(({ outcome }) => outcome === "acknowledged") &&
    !candidatesOf(id, all).some(({ value }) => finished.has(value))
      ? `${id} in ${name}`
      : [],
  );

function checkOneJob(id: string, all: readonly Sent[], { name, started }: Reading): void {
  const ran = all.filter(({ value }) => started.has(value));
  const candidates = candidatesOf(id, all);
  if (ran.length <= 1 && ran.every((sent) => candidates.includes(sent))) return;
  const expected = `one of ${candidates.map(nameOf).join(", ")}`;
  throw violation(
    "one job of an id runs, and no replaced one",
    `${id} in ${name}`,
    expected,
    ran.map(nameOf).join(", "),
  );
}
