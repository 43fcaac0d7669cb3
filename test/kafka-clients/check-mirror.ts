/** `quire mirror --source-kafka` with a real Kafka of one node as the source. */
import assert from "node:assert/strict";
import kafkajs from "kafkajs";
import { runQuire } from "../support/run-quire.ts";
import { WAIT_MS_MAX } from "../support/until.ts";
import { type RunTool, startTools } from "./java.ts";
import { COMPRESSIONS } from "./pipeline.ts";
import { type Stage, stageTest } from "./stage.ts";
import { startKafka } from "./start-kafka.ts";

/** Returns the first committed records of Orders, with everything that Kafka's own consumer sees of them. */
async function consume(tool: RunTool, count: number, flags = "--partition 0 --offset earliest"): Promise<string[]> {
  const prints = ["timestamp", "offset", "headers", "key"]
    .map((part) => `--formatter-property print.${part}=true`)
    .join(" ");
  const output = await tool(
    "consumer.ConsoleConsumer",
    `--topic Orders --isolation-level read_committed --max-messages ${count} ${prints} ${flags}`,
  );
  return output.split("\n").filter((line) => line.startsWith("CreateTime"));
}

const valuesOf = (lines: readonly string[]) => lines.map((line) => line.split("\t").at(-1));

async function mirror(stage: Stage, source: string, ...flags: readonly string[]): Promise<string> {
  const sides = ["--source-kafka", source, "--target-brokers", stage.quireBrokers, "--target-kafka", stage.brokers];
  const { code, stdout, stderr } = await runQuire(["mirror", "*", "--once", ...flags, ...sides], {
    timeoutMs: WAIT_MS_MAX,
  });
  assert.equal(code, 0, stderr);
  return stdout;
}

stageTest(
  "a move from Kafka keeps committed records of each compression with their offsets, settings, and the position of a group",
  async (stage) => {
    const [address = ""] = (await startKafka(stage)).addresses;
    const [source, target] = [startTools(stage, address), startTools(stage)];
    await source("TopicCommand", "--create --topic Orders --partitions 1 --config retention.ms=86400000");
    for (const codec of COMPRESSIONS)
      await source("ConsoleProducer", `--sync --topic Orders --compression-codec ${codec}`, { input: codec });

    // Kafka's tools cannot choose the outcome of a transaction.
    const kafka = new kafkajs.Kafka({
      brokers: [address],
      retry: { retries: 20, maxRetryTime: 1_000 },
      logLevel: kafkajs.logLevel.NOTHING,
    });
    const producer = kafka.producer({
      transactionalId: "Writer",
      maxInFlightRequests: 1,
      createPartitioner: kafkajs.Partitioners.DefaultPartitioner,
    });
    await using _connection = { [Symbol.asyncDispose]: () => producer.disconnect() };
    await producer.connect();
    const begin = async (...values: string[]) => {
      const transaction = await producer.transaction();
      const messages = values.map((value) => ({ key: `key-${value}`, value, headers: { about: value } }));
      await transaction.send({ topic: "Orders", messages, compression: kafkajs.CompressionTypes.GZIP });
      return transaction;
    };
    await (await begin("first", "second")).commit();
    await (await begin("aborted", "aborted")).abort();
    await (await begin("third", "fourth")).commit();
    const open = await begin("late");
    const committed = [...COMPRESSIONS, "first", "second", "third", "fourth"];
    // The group stops inside of a batch.
    assert.deepEqual(
      valuesOf(await consume(source, committed.length - 1, "--group Shop --from-beginning")),
      committed.slice(0, -1),
    );

    // The mirror copies the records before the open transaction, and waits for its end.
    const commitLater = async (): Promise<void> => {
      await stage.until(
        "the committed records are copied",
        async () => (await stage.read("Orders").catch(() => [])).length >= committed.length,
      );
      assert.equal((await stage.read("Orders")).length, committed.length);
      await open.commit();
    };
    const [report] = await Promise.all([mirror(stage, address), commitLater()]);
    assert.match(report, /Copied 10 records .* of 1 group/);
    assert.equal((await stage.quire.topic("Orders").describe()).settings.retentionMs, 86_400_000);

    const original = await consume(source, committed.length + 1);
    assert.deepEqual(valuesOf(original), [...committed, "late"]);
    assert.deepEqual(await consume(target, original.length), original);
    assert.deepEqual(
      (await stage.read("Orders")).map(({ value }) => value),
      valuesOf(original),
    );
    assert.deepEqual(await consume(target, 2, "--group Shop --from-beginning"), original.slice(-2));
  },
);

stageTest(
  "a move from Kafka keeps its ACLs, as Kafka's own tool lists them",
  async (stage) => {
    const [address = ""] = (await startKafka(stage)).addresses;
    const [source, target] = [startTools(stage, address), startTools(stage)];
    await source("TopicCommand", "--create --topic Orders --partitions 1");
    for (const acls of [
      "--allow-principal User:CN=ann,O=Shop --producer --topic Orders --transactional-id Writer --idempotent",
      "--allow-principal User:bob --allow-host 192.0.2.1 --consumer --topic Ord --group Shop --resource-pattern-type prefixed",
      "--deny-principal User:bob --operation Alter --operation AlterConfigs --operation DescribeConfigs --topic *",
      "--allow-principal User:* --operation Describe --operation Create --operation ClusterAction --cluster",
    ])
      await source("AclCommand", `--add ${acls}`);
    await mirror(stage, address, "--acls");
    const listed = async (tool: RunTool): Promise<string[]> =>
      (await tool("AclCommand", "--list"))
        .split("Current ACLs for resource ")
        .flatMap((block) => {
          const [resource, ...acls] = block.trim().split("\n");
          return acls.map((acl) => `${resource} ${acl.trim()}`);
        })
        .sort();
    const original = await listed(source);
    assert.ok(original.length >= 14, original.join("\n"));
    assert.deepEqual(await listed(target), original);
  },
  "none",
  ["--auth-mode=optional", "--auth-allow-plaintext=true"],
);
