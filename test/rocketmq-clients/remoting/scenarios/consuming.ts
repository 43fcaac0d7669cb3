import { setTimeout as sleep } from "node:timers/promises";
import { until } from "../../../support/until.ts";
import { inSeconds } from "../../scenarios/scenario.ts";
import type { Outgoing, Subscription } from "../driver.ts";
import { bodiesOf, type Inbox, inboxOf, refusalOf, type Scenario } from "./scenario.ts";

const QUEUES = [0, 1, 2, 3];
const ROUND_PAUSE_MS = 1_000;

/** A second consumer joins and leaves, while each queue gets rising numbers. */
const rebalance = (orderly: boolean): Scenario => ({
  queues: QUEUES.length,
  async run(driver, target) {
    const producer = await driver.producer(target);
    const sent: string[] = [];
    /** Sends to each queue until these consumers get equal parts of such a round. */
    const untilDivided = (...inboxes: readonly Inbox[]) =>
      until(async () => {
        const round = QUEUES.map((queue) => ({ body: `${sent.length + queue}`, queue }));
        for (const message of round) await producer.send(message);
        sent.push(...round.map(({ body }) => body));
        await sleep(ROUND_PAUSE_MS);
        // The latest round may still be on its way.
        const recent = sent.slice(-3 * QUEUES.length);
        const parts = inboxes.map(
          ({ messages }) => new Set(messages.filter(({ body }) => recent.includes(body)).map(({ queue }) => queue)),
        );
        const isComplete = QUEUES.every((queue) => parts.some((part) => part.has(queue)));
        return isComplete && parts.every(({ size }) => size === QUEUES.length / inboxes.length);
      }, `${inboxes.length} consumers divide the queues`);
    const first = await inboxOf(driver, { ...target, orderly });
    await untilDivided(first);
    const second = await inboxOf(driver, { ...target, orderly });
    await untilDivided(first, second);
    await second.close();
    await untilDivided(first);
    const arrivals = () => [...first.messages, ...second.messages].sort((a, b) => a.atMs - b.atMs);
    await until(() => new Set(bodiesOf(arrivals())).size === sent.length, "all messages arrive");
    const offsetsOf = (queue: number) => new Set(arrivals().flatMap((one) => (one.queue === queue ? one.offset : [])));
    return orderly ? { isInOrder: QUEUES.every((queue) => [...offsetsOf(queue)].every((n, at) => n === at)) } : {};
  },
  expected: orderly ? { isInOrder: true } : {},
});

const FILTERED: readonly Outgoing[] = [
  { body: "a", tag: "A", properties: { n: "1", city: "Oslo" } },
  { body: "b", tag: "B", properties: { n: "5", city: "Bern" } },
  { body: "c", tag: "a", properties: { n: "10" } },
  { body: "d" },
  { body: "e", tag: "AB" },
];

/** `expected` has the bodies that each filter selects. */
const filters = (sql: boolean, expected: Readonly<Record<string, string>>): Scenario => ({
  expected,
  async run(driver, target) {
    const producer = await driver.producer(target);
    for (const message of FILTERED) await producer.send(message);
    const results = Object.entries(expected).map(async ([filter, bodies], index) => {
      const inbox = await inboxOf(driver, { ...target, group: `${target.group}_${index}`, filter, sql });
      return [filter, (await inbox.until(...bodies)).join("")];
    });
    return Object.fromEntries(await Promise.all(results));
  },
});

export const CONSUMING: Record<string, Scenario> = {
  concurrent: rebalance(false),
  orderly: rebalance(true),
  tags: filters(false, { A: "a", "A || B": "ab" }),
  sql: filters(true, { "n > 3": "bc", "TAGS = 'AB' OR city IN ('Oslo')": "ae" }),

  badSql: {
    // The Go client does not let the broker check its filter.
    without: ["go"],
    run: async (driver, target) => ({
      start: (await refusalOf(inboxOf(driver, { ...target, filter: "n >", sql: true })))?.code,
    }),
    expected: { start: 23 },
  },

  broadcasting: {
    queues: 2,
    async run(driver, target) {
      const producer = await driver.producer(target);
      const inboxes = await Promise.all([1, 2].map(() => inboxOf(driver, { ...target, broadcasting: true })));
      for (const queue of [0, 1]) await producer.send({ body: `${queue}`, queue });
      return { arrived: await Promise.all(inboxes.map((inbox) => inbox.until("0", "1"))) };
    },
    expected: { arrived: [1, 2].map(() => ["0", "1"]) },
  },

  resume: {
    async run(driver, target) {
      const producer = await driver.producer(target);
      await producer.send({ body: "before" });
      const first = await inboxOf(driver, target);
      await first.until("before");
      await first.close();
      await producer.send({ body: "meanwhile" });
      // The stored offset wins over the start position.
      return { arrived: await (await inboxOf(driver, { ...target, from: "LAST_OFFSET" })).until("meanwhile") };
    },
    expected: { arrived: ["meanwhile"] },
  },

  startPositions: {
    async run(driver, target) {
      const producer = await driver.producer(target);
      await producer.send({ body: "old" });
      const fromMs = inSeconds(2);
      await until(() => Date.now() > fromMs + 1_000, "the start time has passed");
      await producer.send({ body: "recent" });
      const startAt = async (from: NonNullable<Subscription["from"]>, broadcasting: boolean) => {
        const group = `${target.group}_${from}_${broadcasting}`;
        const inbox = await inboxOf(driver, { ...target, group, from, fromMs, broadcasting });
        // The consumer chooses its position at some time after its start.
        await until(async () => {
          await producer.send({ body: "new" });
          return sleep(ROUND_PAUSE_MS, inbox.all("new").length > 0);
        }, `the consumer from ${from} gets new messages`);
        return (await inbox.until()).filter((body) => body !== "new").join();
      };
      const positions = ["FIRST_OFFSET", "TIMESTAMP", "LAST_OFFSET"] as const;
      const [clustering, broadcasting] = await Promise.all(
        [false, true].map((isBroadcasting) => Promise.all(positions.map((from) => startAt(from, isBroadcasting)))),
      );
      return { clustering, broadcasting };
    },
    // RocketMQ starts a new group at 0, whatever the client wants, while the queue's first message is in memory.
    expected: { clustering: ["old,recent", "old,recent", "old,recent"], broadcasting: ["old,recent", "recent", ""] },
  },
};
