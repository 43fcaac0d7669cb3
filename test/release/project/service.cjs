// `node service.cjs PACKAGE BROKER TOPIC COUNT`: sends a record with each compression, and prints the keys of the first
// COUNT records of the topic.
const assert = require("node:assert/strict");

const [name, broker, topic, count] = process.argv.slice(2);
const { connect, text } = require(name);

async function main() {
  assert.equal((await import(name)).connect, connect);
  for (const compression of ["none", "gzip", "lz4", "zstd"]) {
    const producer = await connect({ brokers: [broker], compression });
    await producer.topic(topic, { serializer: text }).send(compression.repeat(1_000), { key: compression });
    await producer.close();
  }
  const quire = await connect({ brokers: [broker] });
  const keys = [];
  process.on("worker", (thread) => thread.on("error", assert.ifError));
  for await (const { key, value } of quire
    .topic(topic, { serializer: text })
    .consumeEach(`${name}-${count}`, { from: "earliest" })) {
    assert.equal(value, key.repeat(1_000));
    if (keys.push(key) === Number(count)) break;
  }
  await quire.close();
  console.log(keys.join());
}
void main();
