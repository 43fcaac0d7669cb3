import { until } from "../../../support/until.ts";
import { CLOCK_LAG_MS } from "../../clock-lag.ts";
import type { RemotingDriver, Target } from "../driver.ts";
import { bodiesOf, inboxOf, type Scenario } from "./scenario.ts";

const FIRST_RETRY_MS = 10_000;

const deadLettersOf = (driver: RemotingDriver, target: Target) =>
  inboxOf(driver, { ...target, topic: `%DLQ%${target.group}`, group: `${target.group}_dead` });

export const FAILING: Record<string, Scenario> = {
  retries: {
    queues: 3,
    readsDeadLetters: true,
    async run(driver, target) {
      const producer = await driver.producer(target);
      await producer.send({ body: "good", tag: "A", queue: 2 });
      const { id } = await producer.send({ body: "bad", tag: "A", queue: 2, properties: { city: "Oslo" } });
      await producer.send({ body: "flaky", tag: "A", queue: 1 });
      const inbox = await inboxOf(
        driver,
        { ...target, filter: "A", maxReconsumeTimes: 1 },
        ({ body, reconsumeTimes }) => body === "bad" || (body === "flaky" && reconsumeTimes === 0),
      );
      const deadLetters = await deadLettersOf(driver, target);
      await until(() => inbox.all("flaky").length > 1, "the failed message returns");
      const dead = await deadLetters.until("bad");
      const [first, second] = inbox.all("bad");
      const letter = deadLetters.first("bad");
      return {
        attempts: ["good", "flaky", "bad"].map((body) => inbox.all(body).map(({ reconsumeTimes }) => reconsumeTimes)),
        isEarly: (second?.atMs ?? 0) < (first?.atMs ?? 0) + FIRST_RETRY_MS - CLOCK_LAG_MS,
        retry: { id: second?.id === id, topic: second?.topic === target.topic, tag: second?.properties["TAGS"] },
        dead,
        letter: {
          id: letter.id === id,
          topic: letter.properties["RETRY_TOPIC"] === target.topic,
          city: letter.properties["city"],
          reconsumeTimes: letter.reconsumeTimes,
        },
      };
    },
    expected: {
      attempts: [[0], [0, 1], [0, 1]],
      isEarly: false,
      retry: { id: true, topic: true, tag: "A" },
      dead: ["bad"],
      letter: { id: true, topic: true, city: "Oslo", reconsumeTimes: 2 },
    },
  },

  orderlyRetries: {
    readsDeadLetters: true,
    async run(driver, target) {
      const producer = await driver.producer(target);
      for (const body of ["bad", "next"]) await producer.send({ body });
      const subscription = { ...target, orderly: true, maxReconsumeTimes: 2 };
      const inbox = await inboxOf(driver, subscription, ({ body }) => body === "bad");
      await inbox.until("next");
      // The Go client makes one more attempt than the Java clients.
      const waits = bodiesOf(inbox.messages).indexOf("next") >= 3;
      return { waits, dead: await (await deadLettersOf(driver, target)).until("bad") };
    },
    expected: { waits: true, dead: ["bad"] },
  },
};
