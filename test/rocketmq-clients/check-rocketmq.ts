/** Shows that the expected results of the scenarios are those of the real RocketMQ. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { Program } from "../support/outside-clients/program.js";
import { compare, plansOf } from "./compare.js";
import { Driver } from "./driver.js";
import { driverCommand } from "./languages.js";
import { startRocketmq } from "./rocketmq-server.js";

const languages = ["java", "node", "python"] as const;
const plans = languages.flatMap(plansOf);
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
  topics: [...plans.map(({ topic }) => topic), ...deadLetterTopics],
  groups: plans.flatMap(({ group, furtherGroups }) => [
    group,
    ...Array.from({ length: furtherGroups }, (_, index) => ({ name: `${group.name}_${index}` })),
  ]),
  // By default, the broker refuses sends that have waited for 200 ms, which happens on a busy machine.
  settings: { transactionCheckInterval: 10_000, brokerFastFailureEnable: false, timerFlushIntervalMs: 600_000 },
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
