import { until } from "../../../support/until.ts";
import { inSeconds } from "../../scenarios/scenario.ts";
import type { LiteConsumer, Received } from "../driver.ts";
import { bodiesOf, refusalOf, type Scenario } from "./scenario.ts";

/** Polls until these bodies have arrived, and returns all bodies in their order. */
async function poll(consumer: LiteConsumer, ...bodies: readonly string[]): Promise<string[]> {
  const received: Received[] = [];
  await until(
    async () => {
      received.push(...(await consumer.poll()));
      return bodies.every((body) => bodiesOf(received).includes(body));
    },
    `these messages arrive: ${bodies.join(", ")}`,
  );
  return bodiesOf(received);
}

/** The client sends its offsets later, every five seconds, and asking for one replaces its own. */
async function commit(consumer: LiteConsumer, observer: LiteConsumer, queue: number, offset: number): Promise<void> {
  await consumer.commit();
  await until(async () => (await observer.committed(queue)) === offset, `the broker has the offset ${offset}`);
}

export const PULLING: Record<string, Scenario> = {
  liteSubscribe: {
    queues: 2,
    without: ["go"],
    async run(driver, target) {
      const producer = await driver.producer(target);
      await producer.send({ body: "a", queue: 0, tag: "A" });
      await producer.send({ body: "other", queue: 1, tag: "B" });
      await producer.send({ body: "b", queue: 1, tag: "A" });
      const first = await driver.lite({ ...target, filter: "A" });
      const committed = (await poll(first, "a", "b")).sort();
      await first.commit();
      await producer.send({ body: "c", queue: 0, tag: "A" });
      const uncommitted = await poll(first, "c");
      await first.close();
      await producer.send({ body: "d", queue: 1, tag: "A" });
      const second = await driver.lite({ ...target, filter: "A" });
      const afterRestart = (await poll(second, "c", "d")).sort();
      return { committed, uncommitted, afterRestart };
    },
    expected: { committed: ["a", "b"], uncommitted: ["c"], afterRestart: ["c", "d"] },
  },

  liteAssign: {
    queues: 2,
    without: ["go"],
    async run(driver, target) {
      const producer = await driver.producer(target);
      await producer.send({ body: "other", queue: 0 });
      await producer.send({ body: "a", queue: 1 });
      const betweenMs = inSeconds(1);
      await until(() => Date.now() > betweenMs, "the next second has begun");
      for (const body of ["b", "c"]) await producer.send({ body, queue: 1 });
      const consumer = await driver.lite({ ...target, queues: [1] });
      const observer = await driver.lite({ ...target, queues: [0] });
      const all = await poll(consumer, "c");
      await commit(consumer, observer, 1, 3);
      const offset = await consumer.offsetAt(1, betweenMs);
      await consumer.seek(1, offset);
      const afterSeek = await poll(consumer, "c");
      const refusesSeekBeyondEnd = (await refusalOf(consumer.seek(1, 4))) !== undefined;
      return { all, offset, afterSeek, refusesSeekBeyondEnd };
    },
    expected: { all: ["a", "b", "c"], offset: 1, afterSeek: ["b", "c"], refusesSeekBeyondEnd: true },
  },
};
