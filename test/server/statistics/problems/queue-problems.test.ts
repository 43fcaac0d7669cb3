import assert from "node:assert/strict";
import { test } from "node:test";
import type { QueueSettings } from "../../../../src/base/queues/queue-settings.ts";
import { displayName } from "../../../../src/base/topics/display-name.ts";
import type { QueueGroupReport } from "../../../../src/core/links/broker-report.ts";
import { ObservedCluster } from "./observed-cluster.ts";

interface Case {
  readonly name: string;
  readonly jobs: Partial<QueueGroupReport>;
  readonly settings?: Partial<QueueSettings>;
  /** Default: 70. */
  readonly seconds?: number;
  /** The kind, summary and remedy of each problem. */
  readonly problems?: readonly RegExp[];
}

const LATE = { waiting: 70, oldestWaitingMs: 600_000 };

const cases: readonly Case[] = [
  {
    name: "jobs without a worker",
    jobs: LATE,
    problems: [/^QUEUE_NO_WORKER .*mailer of topic orders has no worker, and 70 jobs wait.*mailer --topic orders/],
  },
  {
    name: "a wait of three minutes for a worker, whose remedy deletes nothing",
    jobs: { waiting: 1, oldestWaitingMs: 180_000 },
    problems: [/Start its workers; `quire queue jobs [^`]*` lists the jobs$/],
  },
  {
    name: "a wait of a day for a worker",
    jobs: { waiting: 1, oldestWaitingMs: 86_400_000 },
    problems: [/`quire queue jobs .*`quire queue delete mailer --topic orders`/],
  },
  { name: "workers that restart", jobs: LATE, seconds: 50 },
  { name: "a paused group", jobs: LATE, settings: { paused: true } },
  { name: "workers that use Take", jobs: { waiting: 3, donePerSecond: 2 } },
  { name: "delayed jobs without a worker", jobs: { delayed: 3 } },
  { name: "a backlog of a minute", jobs: { waiting: 70, oldestWaitingMs: 60_000, workers: 1 } },
  {
    name: "a long wait",
    jobs: { ...LATE, workers: 1 },
    problems: [/^QUEUE_BEHIND .*the oldest for 10 min.*none, start more workers/],
  },
  {
    name: "a long wait with a limit",
    jobs: { ...LATE, workers: 1 },
    settings: { rateMax: 5 },
    problems: [/^QUEUE_BEHIND .*raise the limits/],
  },
  {
    name: "a full partition",
    jobs: { ...LATE, workers: 1, fullPartitions: 1 },
    problems: [/^QUEUE_FULL .*in 1 partition/],
  },
  {
    name: "a held key",
    jobs: { ...LATE, workers: 1, dead: 1, heldKeys: 1, deadLetterAgeMs: 0 },
    problems: [/^QUEUE_KEYS_HELD .*1 key/],
  },
  {
    name: "new dead letters",
    jobs: { dead: 2, deadLetterAgeMs: 0 },
    seconds: 1,
    problems: [/^QUEUE_DEAD_LETTERS .*2 dead letters/],
  },
  { name: "old dead letters", jobs: { dead: 2, deadLetterAgeMs: 900_000 } },
  { name: "dead letters that were retried", jobs: { waiting: 1, workers: 1, deadLetterAgeMs: 0 } },
];

for (const { name, jobs, settings, seconds = 70, problems = [] } of cases) {
  test(`${name}: ${problems.length === 0 ? "no" : "one"} problem`, () => {
    const cluster = new ObservedCluster();
    cluster.jobs(jobs, settings);
    const found = cluster.after(seconds);
    assert.equal(found.length, problems.length, JSON.stringify(found));
    for (const [at, { kind, summary, remedy, topic, group }] of found.entries()) {
      assert.match(`${kind} ${summary} ${remedy}`, problems[at] as RegExp);
      assert.deepEqual([topic, group], ["orders", "mailer"]);
    }
  });
}

test("a problem and its command have the name that a user has given to the queue", () => {
  const cluster = new ObservedCluster();
  cluster.display = displayName({ kind: "AMQP queue", name: "new orders", vhost: "shop" });
  cluster.jobs({ ...LATE, workers: 1 });
  const [problem] = cluster.after(70);
  assert.match(problem?.summary ?? "", /^AMQP queue 'new orders' in vhost 'shop' is behind/);
  assert.match(problem?.remedy ?? "", /`quire queue jobs 'new orders' --vhost shop --state running`/);
});
