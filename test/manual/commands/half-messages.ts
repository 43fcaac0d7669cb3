import type { Step } from "./steps.ts";

/** With these variables, a broker gives up on an undecided half message within a second. */
export const QUICK_CHECKS =
  "export QUIRE_ROCKETMQ_TRANSACTION_CHECK_AFTER_MS=0 QUIRE_ROCKETMQ_TRANSACTION_CHECK_INTERVAL_MS=100 " +
  "QUIRE_ROCKETMQ_TRANSACTION_CHECKS_MAX=1";

/** Returns a script that prints the id of the dead half message in `orders` with this value. */
export const idOfDead = (value: string): string =>
  `quire half-message list orders --state dead | grep '${value}' | cut -d ' ' -f 1`;

/** Sends transactional messages to `orders` with a RocketMQ producer that never decides them. */
export const leaveUndecided =
  (...values: readonly string[]): Step["take"] =>
  async () => {
    const { Producer } = await import("rocketmq-client-nodejs");
    const logger = { ...console, debug() {}, info() {} };
    const checker = { check: async () => 0 };
    const producer = new Producer({ endpoints: "127.0.0.1:8081", namespace: "", logger, checker });
    await producer.startup();
    for (const value of values)
      await producer.send({ topic: "orders", body: Buffer.from(value) }, producer.beginTransaction());
    await producer.shutdown();
  };
