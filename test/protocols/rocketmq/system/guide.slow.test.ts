import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { after, before, test } from "node:test";
import { promisify } from "node:util";
import { Guide } from "../../../support/guide.ts";
import { InProcessCluster } from "../../../support/in-process-cluster.ts";
import { until, WAIT_MS_MAX } from "../../../support/until.ts";

const guide = new Guide("docs/move-in/rocketmq.md");

let cluster: InProcessCluster;

before(async () => {
  // `quire dev` has this setting.
  const flags = ["--rocketmq-auto-create-topics", "true"];
  cluster = await InProcessCluster.start({ brokers: 1, rocketmq: true, flags });
  await cluster.untilComplete();
});
after(() => cluster[Symbol.asyncDispose]());

/** The client's own timeout of three seconds is too short for a busy machine. */
const endpoints = (): string => `endpoints: "${cluster.rocketmqAddresses[0]}", requestTimeout: ${WAIT_MS_MAX}`;

/**
 * Runs a program in its own process. The client's `shutdown` leaves a stream without an error listener behind, so the
 * end of the broker could otherwise cause an uncaught error here.
 */
async function outputOf(program: string): Promise<string> {
  const args = ["--input-type=module", "--eval", program];
  return (await promisify(execFile)(process.execPath, args, { timeout: WAIT_MS_MAX })).stdout;
}

test("the Node program receives and acknowledges its own message, and ends", async () => {
  const program = guide.take("SimpleConsumer", { 'endpoints: "127.0.0.1:8081"': endpoints() });

  assert.equal(await outputOf(program), "hello\n");

  const quire = await cluster.connect();
  assert.equal((await quire.topic("Greetings").queue("Greeters").describe()).totals.done, 1);
});

test("a transactional message is readable only after its commit", async () => {
  const program = `
    import { connect } from "quiremq";
    import { Producer } from "rocketmq-client-nodejs";

    const logger = { ...console, debug() {}, info() {} };
    const producer = new Producer({ ${endpoints()}, namespace: "", logger, checker: { async check() {} } });
    await producer.startup();
    async function saveOrder() {
      const quire = await connect({ brokers: ["${cluster.addresses[0]}"], connectTimeoutMs: ${WAIT_MS_MAX} });
      for await (const { offset } of quire.topic("orders").read({ to: "latest" })) console.log("too early:", offset);
      await quire.close();
    }
    ${guide.take("beginTransaction")}
    await producer.shutdown();`;

  assert.equal(await outputOf(program), "");

  const orders = (await cluster.connect()).topic("orders");
  const bodies: string[] = [];
  await until(async () => {
    for await (const { valueBytes } of orders.read({ to: "latest" })) bodies.push(String(valueBytes));
    return bodies.length > 0;
  }, "the message is in its topic");
  assert.deepEqual(bodies, ["order 17"]);
});

test("every program of the page has run", () => guide.assertAllRun());
