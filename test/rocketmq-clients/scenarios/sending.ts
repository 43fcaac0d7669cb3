import { until } from "../../support/until.ts";
import type { Received } from "../driver.ts";
import { bodiesOf, drain, inSeconds, LONG_SECONDS, next, outcomeOf, type Scenario } from "./scenario.ts";

const ALL_BYTES = String.fromCharCode(...Array(256).keys());
const LABELS = { tag: "Paid", keys: ["k1", "k2"], properties: { city: "Zürich 東京", n: "1" } };
const labelsOf = ({ tag, keys, properties }: Received) => ({ tag, keys: [...keys].sort(), properties });

/** Sets the properties of the broker apart. The number of checks is left out, because it depends on timing. */
function halfLabelsOf(message: Received) {
  const { __transactionId__, TRANSACTION_CHECK_TIMES: _checks, ...properties } = message.properties;
  return { labels: labelsOf({ ...message, properties }), hasTransactionId: __transactionId__ !== undefined };
}

export const SENDING: Record<string, Scenario> = {
  normal: {
    queues: 3,
    async run(driver, target) {
      const [producer, consumer] = await Promise.all([driver.producer(target), driver.simple(target)]);
      const body = ALL_BYTES.repeat(400);
      const { id } = await producer.send({ body, ...LABELS });
      const full = await next(consumer);
      const acks = [await outcomeOf(consumer.ack(full)), await outcomeOf(consumer.ack(full))];
      await producer.send({ body: "bare" });
      const bare = labelsOf(await next(consumer));
      const same = { id: full.id === id, body: full.body === body, topic: full.topic === target.topic };
      return {
        same,
        full: labelsOf(full),
        bare,
        attempt: full.attempt,
        acks,
        afterwards: await consumer.receive(LONG_SECONDS),
      };
    },
    expected: {
      same: { id: true, body: true, topic: true },
      full: LABELS,
      bare: { tag: "", keys: [], properties: {} },
      attempt: 1,
      acks: ["OK", "OK"],
      afterwards: [],
    },
  },

  fifo: {
    type: "FIFO",
    queues: 3,
    group: { fifo: true },
    async run(driver, target) {
      const [producer, consumer] = await Promise.all([driver.producer(target), driver.simple(target)]);
      await producer.send({ body: "a1", messageGroup: "a" });
      const first = await next(consumer);
      for (const body of ["a2", "a3", "a4"]) await producer.send({ body, messageGroup: "a" });
      const beforeAck = await consumer.receive(LONG_SECONDS);
      await consumer.ack(first);
      const batch: Received[] = [];
      await until(async () => batch.push(...(await consumer.receive(LONG_SECONDS))) > 0, "the group goes on");
      for (const message of batch) await consumer.ack(message);
      await producer.send({ body: "a5", messageGroup: "a" });
      return {
        messageGroup: first.messageGroup,
        beforeAck,
        atOnce: batch.length,
        order: bodiesOf([first, ...batch, ...(await drain(consumer, "a5"))]),
      };
    },
    expected: { messageGroup: "a", beforeAck: [], atOnce: 3, order: ["a1", "a2", "a3", "a4", "a5"] },
  },

  delayed: {
    type: "DELAY",
    async run(driver, target) {
      const [producer, consumer] = await Promise.all([driver.producer(target), driver.simple(target)]);
      const dueMs = inSeconds(15);
      const recalled = await producer.send({ body: "recalled", deliverAtMs: dueMs - 2_000 });
      const recallNamesMessage = (await producer.recall(recalled.recallHandle)) === recalled.id;
      const secondRecall = await outcomeOf(producer.recall(recalled.recallHandle));
      const due = await producer.send({ body: "due", deliverAtMs: dueMs });
      await producer.send({ body: "tomorrow", deliverAtMs: inSeconds(80_000) });
      await producer.send({ body: "overdue", deliverAtMs: inSeconds(-60) });
      const arrived = bodiesOf(await drain(consumer, "due", "overdue")).sort();
      // RocketMQ's timer has steps of one second, and rounds down.
      const isEarly = Date.now() < dueMs - 1_000;
      await until(() => Date.now() > dueMs + 1_000, "the delay is over");
      const lateRecall = await outcomeOf(producer.recall(due.recallHandle));
      return {
        recallNamesMessage,
        secondRecall,
        arrived,
        isEarly,
        lateRecall,
        badHandle: await outcomeOf(producer.recall("nonsense")),
      };
    },
    expected: {
      recallNamesMessage: true,
      secondRecall: "OK",
      arrived: ["due", "overdue"],
      isEarly: false,
      lateRecall: 50001,
      badHandle: 50001,
    },
  },

  transactions: {
    type: "TRANSACTION",
    async run(driver, target) {
      const [producer, consumer] = await Promise.all([driver.producer(target), driver.simple(target)]);
      const open = await producer.send({ body: "open", half: true, ...LABELS });
      await producer.rollback(await producer.send({ body: "rolled back", half: true }));
      await producer.commit(await producer.send({ body: "committed", half: true }));
      const whileOpen = bodiesOf(await drain(consumer, "committed"));
      await producer.commit(open);
      const late = await next(consumer);
      const secondCommit = await outcomeOf(producer.commit(open));
      await producer.commit(await producer.send({ body: "last", half: true }));
      return {
        whileOpen,
        hasSameId: late.id === open.id,
        ...halfLabelsOf(late),
        secondCommit,
        afterwards: bodiesOf(await drain(consumer, "last")),
      };
    },
    expected: {
      whileOpen: ["committed"],
      hasSameId: true,
      labels: LABELS,
      hasTransactionId: true,
      secondCommit: 50001,
      afterwards: ["last"],
    },
  },

  orphans: {
    type: "TRANSACTION",
    async run(driver, target) {
      const [sender, consumer] = await Promise.all([driver.producer(target), driver.simple(target)]);
      await sender.send({ body: "rollback", half: true });
      const { id } = await sender.send({ body: "commit", half: true, ...LABELS });
      await sender.send({ body: "unknown at first", half: true });
      await sender.close();
      const checks = new Map<string, Received>();
      await driver.producer(target, (message) => {
        const isFirst = !checks.has(message.body);
        checks.set(message.body, message);
        if (message.body === "rollback") return "ROLLBACK";
        return message.body === "unknown at first" && isFirst ? "UNKNOWN" : "COMMIT";
      });
      await until(() => checks.size === 3, "another producer is asked for each outcome");
      const arrived = bodiesOf(await drain(consumer, "commit", "unknown at first")).sort();
      const check = checks.get("commit");
      return {
        arrived,
        same: { id: check?.id === id, topic: check?.topic === target.topic },
        ...(check && halfLabelsOf(check)),
      };
    },
    expected: {
      arrived: ["commit", "unknown at first"],
      same: { id: true, topic: true },
      labels: LABELS,
      hasTransactionId: true,
    },
  },

  signatures: {
    async run(driver, target) {
      const { id = "", secret = "" } = target.key ?? {};
      const sendWith = (key: typeof target.key) =>
        outcomeOf(driver.producer({ ...target, key }).then((producer) => producer.send({ body: "signed" })));
      return {
        right: await sendWith({ id, secret }),
        wrongSecret: await sendWith({ id, secret: "wrong" }),
        unknownKey: await sendWith({ id: "unknown", secret }),
        missing: await sendWith(undefined),
      };
    },
    expected: { right: "OK", wrongSecret: 40100, unknownKey: 40100, missing: 40100 },
  },

  missingTopic: {
    run: async (driver, target) => ({ start: await outcomeOf(driver.producer({ ...target, topic: "Missing" })) }),
    expected: { start: 40402 },
  },
};
