/** Shows that the expected results of the scenarios are those of the real RocketMQ. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, suite, test } from "node:test";
import { Program } from "../support/outside-clients/program.ts";
import { compare, plansOf } from "./compare.ts";
import { Driver } from "./driver.ts";
import { driverCommand } from "./languages.ts";
import { REMOTING_CLIENT_NAMES, remotingCommand } from "./remoting/clients.ts";
import { compareRemoting, remotingPlansOf } from "./remoting/compare.ts";
import { RemotingDriver } from "./remoting/driver.ts";
import { startRocketmq } from "./rocketmq-server.ts";

const languages = ["java", "node", "python"] as const;
const plans = languages.flatMap(plansOf);
const remotingPlans = REMOTING_CLIENT_NAMES.flatMap(remotingPlansOf);
const key = { id: "application", secret: "secret-of-the-test" };
const folder = mkdtempSync(join(tmpdir(), "quire-rocketmq-"));
process.once("exit", () => {
  if (process.env["KEEP_LOGS"] === "true") console.error(`logs: ${folder}`);
  else rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
});

// A consumer cannot start before its topic exists, and RocketMQ would create these only with the first dead letter.
const deadLetterTopics = plans
  .filter(({ group }) => group.retry)
  .map(({ group }) => ({ name: `%DLQ%${group.name}`, type: "NORMAL", queues: 1 }) as const);
const server = await startRocketmq({
  folder,
  key,
  topics: [
    ...plans.map(({ topic }) => topic),
    ...deadLetterTopics,
    ...remotingPlans.flatMap(({ topics }) => topics.map((topic) => ({ ...topic, type: "NORMAL" }) as const)),
  ],
  groups: plans.flatMap(({ group, furtherGroups }) => [
    group,
    ...Array.from({ length: furtherGroups }, (_, index) => ({ name: `${group.name}_${index}` })),
  ]),
  settings: {
    // By default, the broker refuses sends that have waited for 200 ms, which happens on a busy machine.
    brokerFastFailureEnable: false,
    transactionCheckInterval: 10_000,
    timerFlushIntervalMs: 600_000,
    autoCreateTopicEnable: false,
  },
  javaFlags: ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"],
});
after(() => server[Symbol.asyncDispose]());

for (const language of languages) {
  void test(`the scenarios have the expected results on RocketMQ with the client for ${language}`, async (t) => {
    const command = [...server.enter, ...driverCommand(language, folder)];
    const driver = new Driver((options) => new Program(language, command, join(folder, `${language}.log`), options));
    t.after(() => driver.program.kill());
    await compare(language, driver, { broker: "RocketMQ", address: server.address, key });
  });
}

// These scenarios mostly wait for the timers of their clients, so the clients run side by side.
void suite("Remoting", { concurrency: true }, () => {
  for (const client of REMOTING_CLIENT_NAMES) {
    void test(`the scenarios have the expected results on RocketMQ with the Remoting client ${client}`, async (t) => {
      const command = [...server.enter, ...remotingCommand(client, folder)];
      const log = join(folder, `${client}.log`);
      const driver = new RemotingDriver((options) => new Program(client, command, log, options));
      t.after(() => driver.program.kill());
      await compareRemoting(client, driver, { broker: "RocketMQ", address: server.nameServer, key });
    });
  }
});
