import { until } from "../../../support/until.ts";
import type { RemotingDriver, Target } from "../driver.ts";
import { inboxOf, refusalOf, type Scenario } from "./scenario.ts";

const REQUEST_CODE_NOT_SUPPORTED = 3;

const sendOne = async (driver: RemotingDriver, target: Target) => (await driver.producer(target)).send({ body: "one" });

export const CONNECTING: Record<string, Scenario> = {
  namespace: {
    namespace: "shop",
    async run(driver, target) {
      await sendOne(driver, target);
      const inbox = await inboxOf(driver, target, ({ reconsumeTimes }) => reconsumeTimes === 0);
      await until(() => inbox.messages.length > 1, "the failed message returns");
      return {
        attempts: inbox.messages.map(({ reconsumeTimes }) => reconsumeTimes),
        hasTopic: inbox.messages.every(({ topic }) => topic.endsWith(target.topic)),
        isHiddenOutside: (await refusalOf(sendOne(driver, { ...target, namespace: undefined }))) !== undefined,
      };
    },
    expected: { attempts: [0, 1], hasTopic: true, isHiddenOutside: true },
  },

  signatures: {
    async run(driver, target) {
      const { id = "", secret = "" } = target.key ?? {};
      const isRefused = async (key: Target["key"]) =>
        (await refusalOf(sendOne(driver, { ...target, key }))) !== undefined;
      return {
        wrongSecret: await isRefused({ id, secret: "wrong" }),
        unknownKey: await isRefused({ id: "unknown", secret }),
        missing: await isRefused(undefined),
        right: await isRefused({ id, secret }),
        arrived: await (await inboxOf(driver, target)).until("one"),
      };
    },
    expected: { wrongSecret: true, unknownKey: true, missing: true, right: false, arrived: ["one"] },
  },

  tls: {
    without: ["go"],
    async run(driver, target) {
      await sendOne(driver, { ...target, tls: true });
      return { arrived: await (await inboxOf(driver, { ...target, tls: true })).until("one") };
    },
    expected: { arrived: ["one"] },
  },

  missingTopic: {
    async run(driver, target) {
      const refusal = await refusalOf(sendOne(driver, { ...target, topic: "Missing" }));
      return { lacksRoute: /route info/.test(refusal?.message ?? "") };
    },
    expected: { lacksRoute: true },
  },

  unserved: {
    without: ["go"],
    async run(driver, target) {
      const producer = await driver.producer(target);
      await producer.send({ body: "before" });
      return { code: await producer.request(9_999), nextOffset: (await producer.send({ body: "after" })).offset };
    },
    expected: { code: REQUEST_CODE_NOT_SUPPORTED, nextOffset: 1 },
  },
};
