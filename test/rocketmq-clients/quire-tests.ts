/** The tests of one client against Quire. */
import { splitAddress } from "../../src/base/address.ts";
import { ClientStage, stageTests } from "../support/outside-clients/client-stage.ts";
import { TcpProxy } from "../support/tcp-proxy.ts";
import { WAIT_MS_MAX } from "../support/until.ts";
import { compare, type Plan } from "./compare.ts";
import { Driver } from "./driver.ts";
import { driverCommand, type Language } from "./languages.ts";
import type { AccessKey } from "./rocketmq-server.ts";
import { survive } from "./survive.ts";

export const QUICK_CHECKS = [
  "--rocketmq-transaction-check-after-ms",
  "2000",
  "--rocketmq-transaction-check-interval-ms",
  "2000",
  "--rocketmq-transaction-checks-max",
  "100000",
];
/** The Node and Python clients use no TLS by default. */
export const PLAIN_LOGINS = ["--tls-mode", "prefer", "--auth-allow-plaintext", "true"];

const stageTest = stageTests("rocketmq", (secured, addresses) =>
  Object.assign(new ClientStage(secured), { addresses }),
);

export function quireTests(language: Language): void {
  const driverOn = (stage: ClientStage) =>
    new Driver((options) => stage.start(language, driverCommand(language, stage.folder), options));

  stageTest(
    "the scenarios have the same results as on RocketMQ, except for the listed differences",
    async (stage) => {
      const access = { address: stage.addresses[1] ?? "", key: await createKey(stage) };
      await compare(language, driverOn(stage), { broker: "Quire", ...access, prepare: (plan) => prepare(stage, plan) });
    },
    "logins",
    [...QUICK_CHECKS, ...(language.startsWith("java") ? [] : PLAIN_LOGINS)],
  );

  stageTest(
    "the ledger holds while each broker is killed",
    async (stage) => {
      // In this order, a client loses its broker twice, and stays connected while another broker dies once.
      const balancer = await TcpProxy.start(
        ...[1, 3, 2].map((nodeId) => splitAddress(stage.addresses[nodeId - 1] ?? "").port),
      );
      try {
        // The Node client takes a list of addresses for one host name.
        const address = language === "node" ? balancer.address : stage.addresses.join(";");
        await survive(stage, driverOn(stage), { address, needsNewChecker: language === "python" });
      } finally {
        await balancer.close();
      }
    },
    "none",
    QUICK_CHECKS,
  );
}

/** The user may only read and write. */
export async function createKey({ quire: { security } }: ClientStage): Promise<AccessKey> {
  await security.createUser("application");
  const rule = { principal: "user:application", name: "*" } as const;
  await security.changeRules({
    add: [
      { ...rule, operation: "write", resource: "topic" },
      { ...rule, operation: "read", resource: "topic" },
      { ...rule, operation: "read", resource: "group" },
    ],
  });
  const { id, secret } = await security.createToken({ user: "application", accessKey: true });
  return { id, secret };
}

/** Groups without settings are left to their first consumer. */
async function prepare({ quire }: ClientStage, { topic, group: { name, fifo, retry } }: Plan): Promise<void> {
  const deadLetterTopic = `DLQ.${name}`;
  await quire.topic(topic.name).create({ partitions: topic.queues, timeoutMs: WAIT_MS_MAX });
  if (retry) await quire.topic(deadLetterTopic).create({ partitions: 1, timeoutMs: WAIT_MS_MAX });
  const retries = retry && {
    deadLetterTopic,
    retries: { attempts: retry.attempts, delayMsMin: retry.delayMs, delayMsMax: retry.delayMs },
  };
  if (fifo || retry)
    await quire
      .topic(topic.name)
      .queue(name)
      .create({ order: fifo ? "key" : "none", ...retries });
}
