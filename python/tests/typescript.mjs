// The TypeScript side of test_typescript.py: node typescript.mjs BROKER TOPIC JSON_TEXTS
import { connect } from "../../dist/package/client.js";
import { GrpcStatus, REASONS } from "../../src/base/errors.ts";

const [broker, name, texts] = process.argv.slice(2);
const quire = await connect(broker);
const topic = quire.topic(name);

const read = [];
for await (const { value, key, headers } of topic.read({ to: "latest" }))
  read[Number(headers[0].value)] = { value: Buffer.isBuffer(value) ? [...value] : value, key: String(key) };
for (const [at, value] of [...JSON.parse(texts), Buffer.from([255, 0])].entries())
  await topic.send(value, { key: read[at].key, headers: { at: String(at) } });

const jobs = quire.topic(`${name}.jobs`);
const python = jobs.queue("python");
const result = await python.result(await jobs.send({ n: 2 }, { jobId: "from-typescript" }));
const failure = await python.result(await jobs.send({})).catch(({ reason, message }) => `${reason} ${message}`);
await jobs.work("typescript", (value) => ({ echo: value }), { keepFinished: { ms: 600_000 } });
await jobs.queue("typescript").result("from-python");

const reasons = Object.entries(REASONS).map(([reason, { status, retry }]) => [reason, GrpcStatus[status], retry]);
console.log(JSON.stringify({ read, result, failure, reasons }));
await quire.close();
