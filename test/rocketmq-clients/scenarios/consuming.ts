import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { consumeLimits } from "../../../src/protocols/rocketmq/listener/consume/consume-limits.ts";
import { until } from "../../support/until.ts";
import type { Driver, Received, Target } from "../driver.ts";
import { LONG_SECONDS, next, outcomeOf, type Scenario } from "./scenario.ts";

const RETRY = { attempts: 3, delayMs: 1_000 };
const POISON = { body: "poison", tag: "Bad", properties: { n: "1" } };

/** Reads the group's dead letter as an application does. */
async function deadLetterOf(driver: Driver, target: Target, id: string) {
  const reader = await driver.simple({ ...target, topic: `%DLQ%${target.group}`, group: `${target.group}_0` });
  const letter = await next(reader);
  const { n, ...added } = letter.properties;
  return {
    deadLetter: { body: letter.body, tag: letter.tag, n, hasSameId: letter.id === id },
    addedProperties: Object.keys(added).sort(),
    deadAttempt: letter.attempt,
  };
}

const DEAD_LETTER = { deadLetter: { body: "poison", tag: "Bad", n: "1", hasSameId: true }, addedProperties: [] };

export const CONSUMING: Record<string, Scenario> = {
  slowListener: {
    async run(driver, target) {
      const attempts: number[] = [];
      let isDone = false;
      const listener = async ({ attempt }: Received) => {
        attempts.push(attempt);
        // Without a renewal, Quire would deliver the message again meanwhile.
        await sleep(consumeLimits.renewedMs + 5_000);
        isDone = true;
        return "SUCCESS" as const;
      };
      const [producer] = await Promise.all([driver.producer(target), driver.push(target, listener)]);
      await producer.send({ body: "slow" });
      await until(() => isDone, "the listener returns");
      return { attempts };
    },
    expected: { attempts: [1] },
  },

  push: {
    queues: 3,
    async run(driver, target) {
      const producer = await driver.producer(target);
      const numbers: number[] = [];
      for (const _member of [1, 2]) {
        await driver.push({ ...target, filter: "Even" }, ({ body }) => {
          numbers.push(Number(body));
          return "SUCCESS";
        });
      }
      for (let n = 1; n <= 20; n++) await producer.send({ body: `${n}`, tag: n % 2 === 0 ? "Even" : "Odd" });
      await until(() => numbers.length >= 10, "two push consumers share ten messages");
      return { numbers: numbers.sort((a, b) => a - b) };
    },
    expected: { numbers: [2, 4, 6, 8, 10, 12, 14, 16, 18, 20] },
  },

  pushRetries: {
    group: { retry: RETRY },
    async run(driver, target) {
      const producer = await driver.producer(target);
      const seen: Received[] = [];
      await driver.push(target, (message) => {
        seen.push(message);
        return message.body === "flaky" && message.attempt > 1 ? "SUCCESS" : "FAILURE";
      });
      await producer.send({ body: "flaky" });
      const { id } = await producer.send(POISON);
      await until(() => seen.length >= 5, "both messages are retried");
      const dead = await deadLetterOf(driver, target, id);
      return { ...dead, attempts: seen.map(({ body, attempt }) => `${body} ${attempt}`).sort() };
    },
    expected: { ...DEAD_LETTER, deadAttempt: 5, attempts: ["flaky 1", "flaky 2", "poison 1", "poison 2", "poison 3"] },
  },

  fifoPush: {
    type: "FIFO",
    queues: 3,
    group: { fifo: true, retry: RETRY },
    async run(driver, target) {
      const producer = await driver.producer(target);
      const seen = { a: [] as string[], b: [] as string[] };
      await driver.push(target, ({ body, messageGroup }) => {
        assert.ok(messageGroup === "a" || messageGroup === "b");
        const fails = body === "poison" || (body === "flaky" && !seen.b.includes(body));
        seen[messageGroup].push(body);
        return fails ? "FAILURE" : "SUCCESS";
      });
      const { id } = await producer.send({ ...POISON, messageGroup: "a" });
      for (const body of ["first", "flaky", "last"]) await producer.send({ body, messageGroup: "b" });
      await producer.send({ body: "last", messageGroup: "a" });
      await until(() => seen.a.includes("last") && seen.b.includes("last"), "both message groups end");
      return { ...(await deadLetterOf(driver, target, id)), ...seen };
    },
    expected: {
      ...DEAD_LETTER,
      deadAttempt: 2,
      addedProperties: ["__SHARDINGKEY"],
      a: ["poison", "poison", "poison", "last"],
      b: ["first", "flaky", "flaky", "last"],
    },
  },

  expiry: {
    group: { retry: { ...RETRY, attempts: 2 } },
    async run(driver, target) {
      const [producer, consumer] = await Promise.all([driver.producer(target), driver.simple(target)]);
      const { id } = await producer.send(POISON);
      const startMs = Date.now();
      const first = await next(consumer, 10);
      const second = await next(consumer);
      const isEarly = Date.now() - startMs < 10_000;
      const staleAck = await outcomeOf(consumer.ack(first));
      const staleChange = await outcomeOf(consumer.hide(first, 10));
      await consumer.hide(second, 1);
      // RocketMQ makes the dead letter only during a receive.
      const further: Received[] = [];
      let isDead = false;
      const [dead] = await Promise.all([
        deadLetterOf(driver, target, id).finally(() => (isDead = true)),
        until(
          async () => further.push(...(await consumer.receive(LONG_SECONDS))) > 0 || isDead,
          "the attempts run out",
        ),
      ]);
      return {
        ...dead,
        attempts: [first, second, ...further].map(({ attempt }) => attempt),
        isEarly,
        staleChange,
        staleAck,
      };
    },
    expected: { ...DEAD_LETTER, deadAttempt: 4, attempts: [1, 2], isEarly: false, staleChange: 40013, staleAck: 40013 },
  },

  invisibleTime: {
    async run(driver, target) {
      const [producer, consumer] = await Promise.all([driver.producer(target), driver.simple(target)]);
      await producer.send({ body: "extended" });
      const extended = await next(consumer, 10);
      await consumer.hide(extended, LONG_SECONDS);
      await producer.send({ body: "shortened" });
      await consumer.hide(await next(consumer), 12);
      const again = await next(consumer);
      const ackAfterChange = await outcomeOf(consumer.ack(extended));
      const oneDay = await outcomeOf(consumer.hide(again, 86_400));
      await producer.send({ body: "brief" });
      return {
        again: `${again.body} ${again.attempt}`,
        ackAfterChange,
        oneDay,
        oneSecond: await outcomeOf(consumer.receive(1)),
      };
    },
    expected: { again: "shortened 2", ackAfterChange: "OK", oneDay: 40011, oneSecond: 40011 },
  },
};
