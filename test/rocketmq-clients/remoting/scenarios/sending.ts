import { until } from "../../../support/until.ts";
import { CLOCK_LAG_MS } from "../../clock-lag.ts";
import { inSeconds } from "../../scenarios/scenario.ts";
import type { Received } from "../driver.ts";
import { inboxOf, refusalOf, type Scenario } from "./scenario.ts";

const ALL_BYTES = String.fromCharCode(...Array(256).keys());
const LABELS = { tag: "Paid", keys: "k1 k2", properties: { city: "Zürich 東京" } };
const labelsOf = ({ properties: { TAGS: tag, KEYS: keys, city } }: Received) => ({ tag, keys, properties: { city } });
const placeOf = ({ queue, offset }: Pick<Received, "queue" | "offset">): string => `${queue}/${offset}`;

/** RocketMQ's timer has steps of one second, and rounds down. */
const TIMER_STEP_MS = 1_000;

export const SENDING: Record<string, Scenario> = {
  sends: {
    queues: 3,
    async run(driver, target) {
      const producer = await driver.producer(target);
      const sync = await producer.send({ body: "sync", ...LABELS });
      const async = await producer.sendAsync({ body: "async" });
      await producer.sendOneWay({ body: "one-way" });
      const inbox = await inboxOf(driver, target);
      const arrived = await inbox.until("sync", "async", "one-way");
      const message = inbox.first("sync");
      return {
        arrived,
        labels: labelsOf(message),
        reconsumeTimes: message.reconsumeTimes,
        same: { id: message.id === sync.id, topic: message.topic === target.topic },
        samePlaces: [placeOf(message) === placeOf(sync), placeOf(inbox.first("async")) === placeOf(async)],
      };
    },
    expected: {
      arrived: ["async", "one-way", "sync"],
      labels: LABELS,
      reconsumeTimes: 0,
      same: { id: true, topic: true },
      samePlaces: [true, true],
    },
  },

  batch: {
    queues: 3,
    async run(driver, target) {
      // A pull takes 32 messages, so this batch needs several.
      const bodies = Array.from({ length: 100 }, (_, n) => `${n}`);
      const receipt = await (await driver.producer(target)).sendBatch(bodies.map((body) => ({ body, ...LABELS })));
      const inbox = await inboxOf(driver, target);
      return {
        arrived: (await inbox.until(...bodies)).length,
        isInOrder: bodies.every((body) => placeOf(inbox.first(body)) === `${receipt.queue}/${body}`),
        ids: new Set(inbox.messages.map(({ id }) => id)).size,
        labels: labelsOf(inbox.first("99")),
      };
    },
    expected: { arrived: 100, isInOrder: true, ids: 100, labels: LABELS },
  },

  chosenQueue: {
    queues: 3,
    async run(driver, target) {
      const producer = await driver.producer(target);
      const sent: string[] = [];
      for (const [n, queue] of [2, 0, 2, 1].entries()) sent.push(placeOf(await producer.send({ body: `${n}`, queue })));
      const inbox = await inboxOf(driver, target);
      return { sent, arrived: (await inbox.until("0", "1", "2", "3")).map((body) => placeOf(inbox.first(body))) };
    },
    expected: { sent: ["2/0", "0/0", "2/1", "1/0"], arrived: ["2/0", "0/0", "2/1", "1/0"] },
  },

  compressed: {
    async run(driver, target) {
      // Clients compress from 4 KiB.
      const body = ALL_BYTES.repeat(400);
      await (await driver.producer(target)).send({ body });
      const { messages } = await inboxOf(driver, target);
      await until(() => messages.length > 0, "the message arrives");
      return { isSame: messages[0]?.body === body };
    },
    expected: { isSame: true },
  },

  delayLevels: {
    queues: 3,
    async run(driver, target) {
      const [producer, inbox] = await Promise.all([driver.producer(target), inboxOf(driver, target)]);
      await producer.send({ body: "2 h", delayLevel: 18 });
      const startMs = Date.now();
      const { id } = await producer.send({ body: "5 s", delayLevel: 2, queue: 2, ...LABELS });
      await producer.send({ body: "now" });
      const arrived = await inbox.until("now", "5 s");
      const late = inbox.first("5 s");
      return {
        arrived,
        isEarly: late.atMs < startMs + 5_000 - CLOCK_LAG_MS,
        queue: late.queue,
        labels: labelsOf(late),
        same: { id: late.id === id, topic: late.topic === target.topic },
      };
    },
    expected: { arrived: ["5 s", "now"], isEarly: false, queue: 2, labels: LABELS, same: { id: true, topic: true } },
  },

  timers: {
    async run(driver, target) {
      const [producer, inbox] = await Promise.all([driver.producer(target), inboxOf(driver, target)]);
      const dueMs = inSeconds(8);
      await producer.send({ body: "tomorrow", deliverAtMs: inSeconds(80_000) });
      await producer.send({ body: "due", deliverAtMs: dueMs });
      await producer.send({ body: "overdue", deliverAtMs: inSeconds(-60) });
      return { arrived: await inbox.until("due", "overdue"), isEarly: inbox.first("due").atMs < dueMs - TIMER_STEP_MS };
    },
    expected: { arrived: ["due", "overdue"], isEarly: false },
  },

  recall: {
    without: ["java4", "go"],
    async run(driver, target) {
      const [producer, inbox] = await Promise.all([driver.producer(target), inboxOf(driver, target)]);
      const dueMs = inSeconds(15);
      const recalled = await producer.send({ body: "recalled", deliverAtMs: dueMs - 2_000 });
      const namesMessage = (await producer.recall(recalled.recallHandle)) === recalled.id;
      const due = await producer.send({ body: "due", deliverAtMs: dueMs });
      return {
        namesMessage,
        arrived: await inbox.until("due"),
        lateRecall: (await refusalOf(producer.recall(due.recallHandle)))?.code,
      };
    },
    expected: { namesMessage: true, arrived: ["due"], lateRecall: 604 },
  },

  transactions: {
    async run(driver, target) {
      const checked: string[] = [];
      const producer = await driver.producer(target, ({ body }) => {
        const isFirst = !checked.includes(body);
        checked.push(body);
        if (body.endsWith("rollback")) return "ROLLBACK";
        return body === "second check" && isFirst ? "UNKNOWN" : "COMMIT";
      });
      await producer.send({ body: "rollback", local: "ROLLBACK" });
      const { id } = await producer.send({ body: "commit", local: "COMMIT", ...LABELS });
      for (const body of ["check: rollback", "check: commit", "second check"])
        await producer.send({ body, local: "UNKNOWN" });
      const inbox = await inboxOf(driver, target);
      return {
        arrived: await inbox.until("commit", "check: commit", "second check"),
        checked: [...new Set(checked)].filter((body) => body.includes("check")).sort(),
        labels: labelsOf(inbox.first("commit")),
        hasSameId: inbox.first("commit").id === id,
      };
    },
    expected: {
      arrived: ["check: commit", "commit", "second check"],
      checked: ["check: commit", "check: rollback", "second check"],
      labels: LABELS,
      hasSameId: true,
    },
  },

  orphans: {
    async run(driver, target) {
      const sender = await driver.producer(target, () => "UNKNOWN");
      await sender.send({ body: "orphan", local: "UNKNOWN" });
      await sender.close();
      // A producer connects to a broker with its first message.
      await (await driver.producer(target, () => "COMMIT")).send({ body: "own", local: "COMMIT" });
      const inbox = await inboxOf(driver, target);
      return { arrived: await inbox.until("orphan", "own") };
    },
    expected: { arrived: ["orphan", "own"] },
  },
};
