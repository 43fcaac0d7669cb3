// Moving from kafkajs. The comment above each step shows the same step with kafkajs. README.md has a table.
import { EventEmitter, once } from "node:events";
import { connect } from "quiremq";

type PageView = { page: string };

// const kafka = new Kafka({ clientId: "analytics", brokers });
// One client replaces kafka.producer(), kafka.consumer() and kafka.admin(), and the connect() of each.
const { QUIRE_BROKERS = "localhost:9701" } = process.env;
const quire = await connect({ clientId: "analytics", brokers: QUIRE_BROKERS.split(","), compression: "gzip" });

// await admin.createTopics({ topics: [{ topic: "page-views", numPartitions: 3 }] });
const views = quire.topic<PageView>("page-views");
await views.create({ partitions: 3, ifNotExists: true });

// await producer.send({ topic: "page-views", compression: CompressionTypes.GZIP, messages: [{ key, value:
// JSON.stringify(view), headers }] }); A key goes to the partition that the default partitioner of kafkajs 2 chooses.
const first = await views.send({ page: "/" }, { key: "ada", headers: { browser: "firefox" } });
console.log(`sent to partition ${first.partition} at offset ${first.offset}`);

// const tx = await producer.transaction(); await tx.send(…); await tx.commit();
await quire.transaction((tx) => {
  tx.send(views, { page: "/teapots" }, { key: "ada" });
  tx.send(views, { page: "/checkout" }, { key: "ada" });
});

// const consumer = kafka.consumer({ groupId: "analytics" });
// await consumer.subscribe({ topics: ["page-views"], fromBeginning: true });
// await consumer.run({ eachMessage: async ({ message }) => { … JSON.parse(message.value.toString()) … } });
const seen = new EventEmitter();
const checkout = once(seen, "/checkout");
const consumer = await views.consume(
  "analytics",
  // The handler needs no heartbeat(), because another thread sends the heartbeats.
  async ({ key, value, headers }) => {
    const browser = headers.find((header) => header.key === "browser")?.value.toString();
    console.log(`${key} viewed ${value.page}${browser === undefined ? "" : ` with ${browser}`}`);
    seen.emit(value.page);
  },
  { from: "earliest" },
);
await checkout;

// await consumer.disconnect();
await consumer.close();

// await admin.fetchOffsets({ groupId: "analytics", topics: ["page-views"] }), subtracted from
// admin.fetchTopicOffsets("page-views")
const { partitions } = await quire.groups().describe("analytics");
console.log(`the lag of the group is ${partitions.find(({ partition }) => partition === first.partition)?.lag}`);

// consumer.seek({ topic, partition, offset }). A reader needs no group, and can have an end.
const pages = [];
for await (const { value } of views.read({
  partitions: [first.partition],
  from: { offset: first.offset },
  to: "latest",
}))
  pages.push(value.page);
console.log(`read again: ${pages.join(" ")}`);

await quire.close();
