/** The queue groups and schedules of the mock cluster. */
import type { FlowDescription, QueueDescription, QueueStatistics, StatisticsPage } from "../../../src/client/index.ts";
import type {
  Data,
  JobAnswer,
  JobsAnswer,
  ListedState,
  SchedulesAnswer,
  WholeJob,
  WholeSchedule,
} from "../../../src/console/api/messages.ts";

/** Text of users, which must never become markup. */
export const MARKUP = '<img src="x" onerror="alert(1)">';

const mailer: QueueDescription = {
  ...{
    topic: "orders",
    group: "mailer",
    paused: false,
    order: "key",
    afterDeadLetter: "hold",
    deadLetterTopic: "orders.mailer.dead",
    onExpiry: "deadLetter",
  },
  ...{
    retries: { attempts: 3, delayMsMin: 1_000, delayMsMax: 3_600_000, lostLeases: 10 },
    limits: { concurrency: 0, rate: 0, ratePeriodMs: 1_000 },
  },
  ...{
    strict: false,
    unreportedPartitions: 0,
    waiting: 1_204_551,
    delayed: 40,
    running: 1,
    retrying: 1,
    dead: 25,
    oldestWaitingMs: 725_000,
  },
  ...{
    waitingByPriority: [1_204_000, 0, 0, 0, 0, 551, 0, 0, 0, 0],
    heldKeys: 1,
    unwrittenDeadLetters: 0,
    fullPartitions: 0,
    unfiltered: 0,
    blocked: 1,
  },
  totals: {
    done: 9,
    deadLettered: 25,
    expired: 0,
    cancelled: 0,
    duplicate: 0,
    discarded: 0,
    skipped: 0,
    failedAttempts: 76,
    lostLeases: 0,
    lateResults: 0,
    revived: 0,
  },
  workers: [{ id: "0f8fad5b-d9cb-469f-a165-70867728950e", description: MARKUP, running: 1 }],
};

export const MOCK_QUEUES: readonly QueueDescription[] = [
  mailer,
  { ...mailer, group: "invoices", unreportedPartitions: 2, waiting: 12, dead: 0, heldKeys: 0 },
  { ...mailer, group: "exports", paused: true },
];

const text = (preview: string): Data => ({ kind: "text", preview, bytes: preview.length });

const jobAt = (at: number, state: ListedState, nowMs: number): WholeJob => ({
  ...{
    partition: 7,
    offset: 48_018_113 + at,
    id: `welcome-${at}`,
    priority: 0,
    attempts: 3,
    timeMs: nowMs + (state === "retrying" ? 120_000 : -5_000),
  },
  ...{
    error: `mailbox is full ${MARKUP}`,
    deadReason: "failed",
    holdsKey: at === 0,
    worker: "mail-1 pid 4711",
    progress: 0.4,
  },
  ...{ key: text(MARKUP), value: text(MARKUP.repeat(8)), result: text(MARKUP), state, stack: `    at ${MARKUP}` },
});

function jobsOf(queue: QueueDescription, query: URLSearchParams, nowMs: number): JobsAnswer {
  const state = query.get("state") as "dead" | "running" | "retrying";
  const jobs = Array.from({ length: Math.min(queue[state], 100) }, (_, at) => jobAt(at, state, nowMs));
  return {
    jobs: jobs.filter(({ id }) => id?.includes(query.get("search") ?? "")).slice(0, Number(query.get("limit"))),
    isNewestFirst: state === "dead",
  };
}

/** A parent that one of its thousand children holds. */
function flow(): FlowDescription {
  const member = (at: number): FlowDescription => ({
    ...{
      topic: "orders",
      group: "mailer",
      partition: 7,
      offset: 48_018_113 + at,
      id: `part-${at}`,
      onFailure: "hold",
      childCount: 0,
      children: [],
    },
    ...(at === 700 ? { state: "dead", error: MARKUP } : { state: "retrying", error: undefined }),
  });
  return {
    ...member(-1),
    id: MARKUP,
    state: "blocked",
    childCount: 1_000,
    children: Array.from({ length: 1_000 }, (_, at) => member(at)),
  };
}

/** Returns undefined for a request that is not about queue groups or schedules. */
export function readQueues(
  [kind, topic, name, part]: readonly string[],
  query: URLSearchParams,
  nowMs: number,
): unknown {
  if (kind === "topics" && name === "schedules") {
    const schedule: WholeSchedule = {
      ...{
        cron: "30 8 * * mon-fri",
        timeZone: "Europe/Berlin",
        everyMs: undefined,
        nextMs: nowMs + 7_200_000,
        overlap: "skip",
        missed: "recent",
      },
      ...{ topic: "orders", name: "digest", priority: 2, tenant: "acme" },
      ...{
        key: text("k"),
        value: { kind: "binary", preview: "00ff", bytes: 2 },
        headers: [{ name: "a: b", value: text("\r\n") }],
      },
    };
    return part === undefined
      ? ({ schedules: [{ ...schedule, value: text("v") }], total: 1 } satisfies SchedulesAnswer)
      : schedule;
  }
  if (kind !== "queues") return undefined;
  if (topic === undefined) {
    const items = MOCK_QUEUES.map((queue) => {
      const rate = queue.unreportedPartitions === 0 ? 120 : undefined;
      return { ...queue, workers: queue.workers.length, donePerSecond: rate, failedPerSecond: rate };
    });
    return { items, total: items.length, next: undefined } satisfies StatisticsPage<QueueStatistics>;
  }
  if (part === "flow") return { root: flow() };
  // The requested id names the state.
  if (part === "job") return { job: jobAt(0, query.get("id") as ListedState, nowMs) } satisfies JobAnswer;
  const queue = MOCK_QUEUES.find(({ group }) => group === name);
  return part === "jobs" && queue !== undefined ? jobsOf(queue, query, nowMs) : queue;
}
