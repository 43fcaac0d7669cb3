import assert from "node:assert/strict";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { startJava } from "../support/outside-clients/start-java.ts";
import { sourceOf } from "./installations.ts";
import { startTools } from "./java.ts";
import { javaLogin, PASSWORD } from "./logins.ts";
import { stageTest } from "./stage.ts";

stageTest(
  "39 calls of Java's admin client have their effects, and changes are in the audit log",
  async (stage) => {
    await stage.quire.security.createUser("admin", { password: PASSWORD });
    // It runs from its source, because the installation of Kafka 3.9 could not compile it.
    const program = startJava(stage, "admin", [
      sourceOf("java/AdminCalls.java"),
      stage.brokers,
      javaLogin(stage, "PLAIN", "admin"),
    ]);
    assert.equal(await program.ended(), 0, program.lastOutput);
    assert.equal(program.events("called ").length, 39);
    assert.deepEqual(
      (await stage.quire.security.quotas()).map(({ user, bytesInPerSecond }) => [user, bytesInPerSecond]),
      [["ada", 1_000_000]],
    );
    const logs = () =>
      readdirSync(stage.folder).flatMap((file) =>
        file.endsWith(".log") ? readFileSync(join(stage.folder, file), "utf8") : [],
      );
    for (const method of ["AlterPartitionReassignments", "WriteTxnMarkers", "AlterClientQuotas"]) {
      const line = new RegExp(`"user":"admin".*${method}.*"outcome":"OK"`);
      await stage.until(`${method} is in the audit log`, () => logs().some((log) => line.test(log)));
    }
  },
  "logins",
);

stageTest("the command line tools of operators work", async (stage) => {
  const run = startTools(stage);
  await run("TopicCommand", "--create --topic orders --replica-assignment 1:2");
  await stage.quire.topic("orders").send("one");
  const plan = join(stage.folder, "plan.json");
  writeFileSync(
    plan,
    JSON.stringify({ version: 1, partitions: [{ topic: "orders", partition: 0, replicas: [3, 1] }] }),
  );
  const reassign = (action: string) =>
    run("reassign.ReassignPartitionsCommand", `--reassignment-json-file ${plan} ${action}`);
  await reassign("--execute");
  await stage.until("the move is complete", async () => (await reassign("--verify")).includes("is completed"));
  await run("LeaderElectionCommand", "--election-type preferred --all-topic-partitions");
  await stage.until("broker 3 leads", async () =>
    /Leader: 3\s+Replicas: 3,1/.test(await run("TopicCommand", "--describe --topic orders")),
  );
  assert.match(await run("MetadataQuorumCommand", "describe --status"), /LeaderId:\s+[123]\n[\s\S]*PEER:\/\//);
  assert.match(await run("FeatureCommand", "describe"), /quire\.feature\.level.*FinalizedVersionLevel: [1-9]/);
  assert.match(
    await run("TransactionsCommand", "describe-producers --topic orders --partition 0"),
    /^\d+\s+0\s+-1\s+0\s+\d{13}\s+None/m,
  );
  const configs = (action: string) => run("ConfigCommand", `--entity-type clients --entity-name app ${action}`);
  await configs("--alter --add-config consumer_byte_rate=2048");
  assert.match(await configs("--describe"), /consumer_byte_rate=2048/);
});
