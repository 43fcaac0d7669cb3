import assert from "node:assert/strict";
import { fetchGroupOffsets } from "../../src/protocols/kafka/tools/wire-client/group-offsets.ts";
import { startTools } from "./java.ts";
import { stageTest } from "./stage.ts";

stageTest(
  "kafka-consumer-groups.sh shows the offsets, lag and members of Quire's consumer groups and queue groups",
  async (stage) => {
    const orders = stage.quire.topic("orders");
    await orders.create({ partitions: 1 });
    for (let number = 0; number < 5; number++) await orders.send(number);
    await using _worker = await orders.work("mailer", (number, job) =>
      number === 2 ? job.retryAfter(3_600_000) : undefined,
    );
    const run = startTools(stage);
    const groups = (args: string) => run("consumer.group.ConsumerGroupCommand", args);
    const untilShown = (row: RegExp) =>
      stage.until(`the tool shows ${row}`, async () => row.test(await groups("--describe --all-groups")));
    {
      await using _consumer = await orders.consume("billing", () => {}, { from: "earliest" });
      assert.deepEqual((await groups("--list")).split("\n").sort(), ["billing", "mailer"]);
      await untilShown(/^billing +orders +0 +5 +5 +0 +\S+ +\/127\.0\.0\.1/m);
    }
    await orders.send(5);
    await untilShown(/^billing +orders +0 +5 +6 +1 +- /m);
    await untilShown(/^mailer +orders +0 +2 +6 +4 /m);
    assert.match(await groups("--describe --group mailer --state"), /queue +Stable +1/);
    assert.deepEqual(
      await fetchGroupOffsets(stage.kafka, "billing"),
      [],
      "a mirror does not take them for the offsets of a Kafka group",
    );
  },
);
