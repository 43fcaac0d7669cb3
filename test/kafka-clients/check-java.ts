import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { text } from "quiremq";
import { CLIENT_FOLDER } from "../support/outside-clients/client-stage.ts";
import { startJava } from "../support/outside-clients/start-java.ts";
import { CLIENTS } from "./installations.ts";
import { type RunTool, startTools, TOOLS } from "./java.ts";
import { createUser, javaLogin, MECHANISMS, PASSWORD } from "./logins.ts";
import { checkCopy, type Driver, nameOf, runPipeline } from "./pipeline.ts";
import { outputProgress } from "./progress.ts";
import { testRacks } from "./racks.ts";
import { type Stage, stageTest } from "./stage.ts";

const IS_3_9 = CLIENT_FOLDER === CLIENTS["java-3.9"].folder;
const [ACL_COMMAND, CONFIG_COMMAND] = IS_3_9
  ? ["kafka.admin.AclCommand", "kafka.admin.ConfigCommand"]
  : ["AclCommand", "ConfigCommand"];
/** Needs `--sync`: it closes its producer only when the JVM ends, and the tools share one JVM. */
const CONSOLE_PRODUCER = IS_3_9 ? "kafka.tools.ConsoleProducer" : "ConsoleProducer";
const [PRODUCER_FILE, CONSUMER_FILE] = IS_3_9
  ? ["--producer.config", "--consumer.config"]
  : ["--command-config", "--command-config"];
const GROUP_COMMAND = "consumer.group.ConsumerGroupCommand";

stageTest(
  "ClientCompatibilityTest passes, and the command line tools administer topics, settings, records and groups",
  async (stage) => {
    const tool = startTools(stage);
    await tool(
      "TopicCommand",
      "--create --topic Orders --partitions 1 --replication-factor 3 --config retention.ms=3600000",
    );
    await checkRecordsAndGroups(stage, tool);
    await tool("TopicCommand", "--alter --topic Orders --partitions 2");
    await tool(
      CONFIG_COMMAND,
      "--alter --topic Orders --add-config cleanup.policy=compact --delete-config retention.ms",
    );
    const { partitions, settings } = await stage.quire.topic("Orders").describe();
    assert.deepEqual([partitions, settings.cleanup], [2, "compact"]);
    // Another broker may answer, which learns of a change a little later.
    const shows = (name: string, args: string, pattern: RegExp) =>
      stage.until(`${name} ${args} shows ${pattern}`, async () => pattern.test(await tool(name, args)));
    await shows(CONFIG_COMMAND, "--describe --topic Orders", /cleanup.policy=compact/);
    await shows(
      "TopicCommand",
      "--describe --topic Orders",
      /PartitionCount: 2\s+ReplicationFactor: 3.*Partition: 1\s+Leader: \d\s+Replicas: \d,\d,\d\s+Isr: \d,\d,\d/s,
    );
    assert.match(await tool("LogDirsCommand", "--describe --topic-list Orders"), /"partition":"Orders-0","size":\d+/);
    await tool("TopicCommand", "--delete --topic Orders");
    await shows("TopicCommand", "--list --exclude-internal", /^$/);
    await checkCompatibility(stage, tool);
  },
);

/** The tool gives itself 10 seconds in all, which a busy machine can exceed. It is repeated in that case only. */
async function checkCompatibility(stage: Stage, tool: RunTool): Promise<void> {
  const supported = [
    "offsets-for-times",
    "cluster-id",
    "create-topics",
    "describe-acls",
    "describe-configs",
    "idempotent-producer",
  ];
  const expectations = `${supported.map((feature) => `--${feature}-supported true`).join(" ")} --expect-record-too-large-exception false`;
  let attempts = 0;
  await stage.until("ClientCompatibilityTest passes", async () => {
    const topic = `Compatibility-${++attempts}`;
    await stage.quire.topic(topic).create({ partitions: 1 });
    try {
      assert.match(
        await tool("ClientCompatibilityTest", `--topic ${topic} --num-cluster-nodes 3 ${expectations}`),
        /SUCCESS/,
      );
      return true;
    } catch (error) {
      if (!String(error).includes("Timed out after 10000 ms")) throw error;
      await stage.quire.topic("newtopic").delete();
      return false;
    }
  });
}

async function checkRecordsAndGroups(stage: Stage, tool: RunTool): Promise<void> {
  for (const codec of ["gzip", "snappy", "lz4", "zstd"])
    await tool(CONSOLE_PRODUCER, `--sync --topic Orders --compression-codec ${codec}`, { input: codec });
  await stage.quire.topic("Orders", { serializer: text }).send("quire");
  const values = ["gzip", "snappy", "lz4", "zstd", "quire"];
  assert.deepEqual(
    (await stage.read("Orders")).map(({ value }) => value),
    values,
  );
  const consume = async (count: number) =>
    (
      await tool("consumer.ConsoleConsumer", `--topic Orders --group Shop --from-beginning --max-messages ${count}`)
    ).match(/^\w+$/gm);
  assert.deepEqual(await consume(5), values);
  assert.match(await tool(GROUP_COMMAND, "--describe --group Shop"), /Shop +Orders +0 +5 +5 +0/);
  assert.match(
    await tool(GROUP_COMMAND, "--reset-offsets --group Shop --topic Orders --to-offset 3 --execute"),
    /Shop +Orders +0 +3/,
  );
  assert.deepEqual(await consume(2), values.slice(3));
  assert.match(await tool(GROUP_COMMAND, "--list --state"), /Shop +Empty/);
  assert.match(await tool(GROUP_COMMAND, "--delete-offsets --group Shop --topic Orders"), /Orders +0 +Successful/);
  assert.deepEqual(await consume(1), values.slice(0, 1));
  assert.match(await tool(GROUP_COMMAND, "--delete --group Shop"), /was successful/);

  const file = join(stage.folder, "offsets.json");
  writeFileSync(file, JSON.stringify({ version: 1, partitions: [{ topic: "Orders", partition: 0, offset: 2 }] }));
  assert.match(await tool("DeleteRecordsCommand", `--offset-json-file ${file}`), /low_watermark: 2/);
  assert.equal(await tool("GetOffsetShell", "--topic Orders --time earliest"), "Orders:0:2");
  assert.equal(await tool("GetOffsetShell", "--topic Orders --time latest"), "Orders:0:5");
}

/** Runs VerifiableProducer and VerifiableConsumer, and translates their events. */
const verifiable: Driver = (stage, command, task) => {
  const { brokers, topic, group = "", compressions = [], settings = {} } = task;
  const producerFile = () =>
    stage.properties("producer", {
      "compression.type": compressions[0],
      "enable.idempotence": true,
      retries: 1_000_000,
    });
  const [tool, ...args] =
    command === "produce"
      ? ["VerifiableProducer", "--throughput", "300", "--repeating-keys", "30", PRODUCER_FILE, producerFile()]
      : ["VerifiableConsumer", "--group-id", group, "--verbose", ...Object.entries(settings).flat()];
  const owned = new Set<number>();
  const translate = (line: string): string[] => {
    const { name, partition, offset, value, partitions = [] } = line.startsWith("{") ? JSON.parse(line) : { name: "" };
    if (name === "producer_send_success" || name === "record_data")
      return [`${name === "record_data" ? "read" : "acked"} ${partition} ${offset} ${value}`];
    if (name === "producer_send_error") assert.fail(line);
    if (name !== "partitions_assigned" && name !== "partitions_revoked") return [];
    for (const one of partitions) owned[name === "partitions_assigned" ? "add" : "delete"](one.partition);
    return [`assigned ${[...owned].join(" ")}`];
  };
  return startJava(
    stage,
    nameOf(command, task),
    [`${TOOLS}.${tool}`, "--bootstrap-server", brokers, "--topic", topic, ...args],
    { translate },
  );
};

stageTest(
  "VerifiableProducer and VerifiableConsumer with both group protocols lose nothing and repeat nothing committed while brokers are killed",
  (stage) => {
    const groups = { Classic: { "--group-protocol": "classic" }, New: { "--group-protocol": "consumer" } };
    return runPipeline(stage, {
      driver: verifiable,
      compressions: [IS_3_9 ? "snappy" : "zstd"],
      groups,
      copies: false,
    });
  },
);

stageTest(
  "TransactionalMessageCopier copies each record once while it aborts at random, brokers are killed, and it is killed itself",
  async (stage) => {
    // The copier empties one fetched partition before it turns to the next, so it would not make progress in several.
    for (const topic of ["Input", "Output"]) await stage.quire.topic(topic).create({ partitions: 1 });
    await stage.quire
      .topic("Input", { serializer: text })
      .sendAll(Array.from({ length: 30_000 }, (_, number) => String(number)));
    const args = `--broker-list ${stage.brokers} --input-topic Input --input-partition 0 --output-topic Output --consumer-group Copier --transactional-id Copier`;
    const flags = [...args.split(" "), "--group-mode", "--use-group-metadata", "--enable-random-aborts"];
    const start = (size: number) =>
      startJava(stage, "copier", [`${TOOLS}.TransactionalMessageCopier`, ...flags, "--transaction-size", String(size)]);
    // Small transactions make the work last, and the successor finishes it quickly.
    const first = start(2);
    await stage.killEachBroker([outputProgress(stage, "Output")]);
    await first.kill();
    await start(2_000).finish();
    await checkCopy(stage, await stage.read("Input"));
    // Each transaction of Kafka 4 has a new epoch, and the successor alone needs more than ten of them.
    const producers = await startTools(stage)("TransactionsCommand", "describe-producers --topic Output --partition 0");
    const epoch = Math.max(...Array.from(producers.matchAll(/^\d+\s+(\d+)\s/gm), (row) => Number(row[1])));
    if (!IS_3_9) assert.ok(epoch > 10, producers);
  },
);

stageTest(
  "a user logs in over TLS with each mechanism, and the tools administer SCRAM users and ACLs",
  async (stage) => {
    await createUser(stage);
    const tool = startTools(stage);
    for (const mechanism of MECHANISMS)
      await tool(CONSOLE_PRODUCER, `--sync --topic Input ${PRODUCER_FILE} ${javaLogin(stage, mechanism)}`, {
        input: mechanism,
      });
    const read = (file: string) =>
      tool(
        "consumer.ConsoleConsumer",
        `--topic Input --from-beginning --max-messages 3 --group Shop ${CONSUMER_FILE} ${file}`,
      );
    assert.deepEqual((await read(javaLogin(stage, "SCRAM-SHA-256"))).match(/^[A-Z\d-]+$/gm)?.sort(), MECHANISMS);
    const list = (file: string, code = 0) => tool("TopicCommand", `--list --command-config ${file}`, { code });
    assert.equal(await list(javaLogin(stage, "PLAIN")), "Input");
    assert.match(
      await list(javaLogin(stage, "SCRAM-SHA-512", undefined, "a-wrong-password"), 1),
      /authentication|password/i,
    );

    await stage.quire.security.createUser("admin", { password: PASSWORD });
    const admin = `--command-config ${javaLogin(stage, "SCRAM-SHA-512", "admin")}`;
    await tool(
      CONFIG_COMMAND,
      `${admin} --alter --user auditor --add-config SCRAM-SHA-512=[iterations=8192,password=${PASSWORD}]`,
    );
    assert.match(await tool(CONFIG_COMMAND, `${admin} --describe --user auditor`), /SCRAM-SHA-512=iterations=8192/);
    const rule = "--allow-principal User:auditor --operation Describe --topic Sec --resource-pattern-type prefixed";
    await tool(ACL_COMMAND, `${admin} --add ${rule}`);
    const auditor = javaLogin(stage, "SCRAM-SHA-512", "auditor");
    await stage.until("the rule applies", async () => (await list(auditor)) === "Secret");
    assert.match(
      await tool(ACL_COMMAND, `${admin} --list`),
      /name=Sec, patternType=PREFIXED.*principal=User:auditor, host=\*, operation=DESCRIBE/s,
    );
    await tool(ACL_COMMAND, `${admin} --remove --force ${rule}`);
    await stage.until("the rule is gone", async () => (await list(auditor)) === "");
  },
  "logins",
);

testRacks((stage, task, settings) =>
  verifiable(stage, "consume", { ...task, settings: { [CONSUMER_FILE]: stage.properties("consumer", settings) } }),
);
