import assert from "node:assert/strict";
import { join } from "node:path";
import { CLIENT_FOLDER } from "../support/outside-clients/client-stage.ts";
import type { Program } from "../support/outside-clients/program.ts";
import { createUser, PASSWORD, USER } from "./logins.ts";
import { assertSame, driverArguments, KEY, type Task } from "./pipeline.ts";
import { commitProgress } from "./progress.ts";
import { type Stage, stageTest } from "./stage.ts";

/**
 * Between them, these releases of Kafka use Produce 0 and 2, Fetch 0 to 3, and ListOffsets 0. The empty one leaves
 * sarama's default.
 */
const VERSIONS = ["0.8.2.0", "0.9.0.0", "0.10.0.0", "0.10.2.0", ""];

function start(stage: Stage, command: string, task: Partial<Task>): Program {
  const args = driverArguments(command, {
    brokers: stage.brokers,
    topic: "Input",
    key: KEY,
    compressions: ["none"],
    ...task,
  });
  return stage.start(command, [join(CLIENT_FOLDER, "driver"), ...args], { env: { SSL_CERT_FILE: stage.caFile } });
}

const placesOf = (events: readonly number[][]): string[] => events.map((numbers) => numbers.join(" ")).sort();

async function produce(stage: Stage, task: Partial<Task>): Promise<number[][]> {
  const producer = start(stage, "produce", task);
  await producer.finish();
  return producer.events("acked");
}

async function assertReads(stage: Stage, consumer: Program, expected: readonly number[][]): Promise<void> {
  await stage.until("all records are read", () => consumer.events("read").length >= expected.length);
  await consumer.stop();
  assertSame("read and acknowledged records", placesOf(consumer.events("read")), placesOf(expected));
}

stageTest(
  "at the default settings, a group continues at its committed offsets, and topics are administered",
  async (stage) => {
    await stage.createTopics("Input");
    for (let run = 0; run < 2; run++) {
      const acked = await produce(stage, {});
      const member = start(stage, "consume", { group: "Billing" });
      const lastOffsets = new Map(acked.map(([partition = 0, offset = 0]) => [partition, offset]));
      await stage.until("the group has committed", () =>
        commitProgress(stage, "Billing", "Input").hasPassed(lastOffsets),
      );
      await assertReads(stage, member, acked);
    }
    assert.equal(await start(stage, "administer", { topic: "Brief" }).finish(), "config retention.ms 3600000");
  },
);

stageTest(
  "consumers for each old release of Kafka read the records of all such producers, and those of Quire's client",
  async (stage) => {
    await stage.createTopics("Input");
    const { partition, offset } = await stage.quire.topic("Input").send(7);
    const acked = [[partition, Number(offset), 7]];
    for (const version of VERSIONS) {
      // Sarama refuses lz4 before Kafka 0.10.
      const compressions = ["none", "gzip", "snappy", ...(/^0\.[89]/.test(version) ? [] : ["lz4"])];
      acked.push(...(await produce(stage, { compressions, settings: { version } })));
    }
    const stored = (await stage.read("Input")).map((record) => [record.partition, record.offset, Number(record.value)]);
    assertSame("stored and acknowledged records", placesOf(stored), placesOf(acked));
    for (const version of VERSIONS) await assertReads(stage, start(stage, "read", { settings: { version } }), acked);
  },
);

stageTest(
  "a user logs in after version 0 of the handshake, and a wrong password is refused",
  async (stage) => {
    await createUser(stage);
    const settings = { user: USER, password: PASSWORD };
    await assertReads(stage, start(stage, "read", { settings }), await produce(stage, { settings }));
    await start(stage, "produce", { settings: { ...settings, password: "wrong" } }).finish(1);
  },
  "logins",
);
