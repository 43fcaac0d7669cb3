/** The queue groups and schedules of the mock cluster. */
import type { QueueDescription, QueueStatistics, StatisticsPage } from "../../../src/client/index.js";
import type { Data, JobsAnswer, ListedJob, SchedulesAnswer } from "../../../src/console/api/messages.js";

/** Text of users, which must never become markup. */
export const MARKUP = '<img src="x" onerror="alert(1)">';

const mailer: QueueDescription = {
  ...{ topic: "orders", group: "mailer", paused: false, order: "key", afterDeadLetter: "hold", deadLetterTopic: "orders.mailer.dead", onExpiry: "deadLetter" },
  ...{ retries: { attempts: 3, delayMsMin: 1_000, delayMsMax: 3_600_000, lostLeases: 10 }, limits: { concurrency: 0, rate: 0, ratePeriodMs: 1_000 } },
  ...{ strict: false, unreportedPartitions: 0, waiting: 1_204_551, delayed: 40, running: 1, retrying: 1, dead: 25, oldestWaitingMs: 725_000 },
  ...{ waitingByPriority: [1_204_000, 0, 0, 0, 0, 551, 0, 0, 0, 0], heldKeys: 1, unwrittenDeadLetters: 0, fullPartitions: 0, unfiltered: 0 },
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

function jobsOf(queue: QueueDescription, query: URLSearchParams, nowMs: number): JobsAnswer {
  const state = query.get("state") as "dead" | "running" | "retrying";
  const job = (at: number): ListedJob => ({
    ...{ partition: 7, offset: 48_018_113 + at, id: `welcome-${at}`, priority: 0, attempts: 3, timeMs: nowMs + (state === "retrying" ? 120_000 : -5_000) },
    ...{ error: `mailbox is full ${MARKUP}`, deadReason: "failed", holdsKey: at === 0, worker: "mail-1 pid 4711", progress: 0.4 },
    ...{ key: text(MARKUP), value: text(MARKUP.repeat(8)) },
  });
  return { jobs: Array.from({ length: Math.min(queue[state], Number(query.get("limit"))) }, (_, at) => job(at)) };
}

/** Returns undefined for a request that is not about queue groups or schedules. */
export function readQueues([kind, topic, name, part]: readonly string[], query: URLSearchParams, nowMs: number): unknown {
  if (kind === "topics" && name === "schedules") {
    const when = {
      cron: "30 8 * * mon-fri",
      timeZone: "Europe/Berlin",
      everyMs: undefined,
      nextMs: nowMs + 7_200_000,
      overlap: "allow",
      missed: "recent",
    } as const;
    return { schedules: [{ topic: "orders", name: "digest", priority: 0, key: text("k"), value: text("v"), ...when }], total: 1 } satisfies SchedulesAnswer;
  }
  if (kind !== "queues") return undefined;
  if (topic === undefined) {
    const items = MOCK_QUEUES.map((queue) => {
      const rate = queue.unreportedPartitions === 0 ? 120 : undefined;
      return { ...queue, workers: queue.workers.length, donePerSecond: rate, failedPerSecond: rate };
    });
    return { items, total: items.length, next: undefined } satisfies StatisticsPage<QueueStatistics>;
  }
  const queue = MOCK_QUEUES.find(({ group }) => group === name);
  return part === "jobs" && queue !== undefined ? jobsOf(queue, query, nowMs) : queue;
}
