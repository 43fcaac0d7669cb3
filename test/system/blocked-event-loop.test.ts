/**
 * A thread of the client renews leases and sessions while a handler blocks the event loop. The brokers are processes,
 * so that they continue meanwhile.
 */
import assert from "node:assert/strict";
import { after, describe, test } from "node:test";
import type { Job } from "../../src/client/index.ts";
import { STEADY_LEADERS } from "../support/in-process-cluster.ts";
import { WAIT_MS_MAX } from "../support/until.ts";
import { createJobs, GROUP, gate, untilQueue } from "./queue-workload.ts";
import { startSecureBroker } from "./secure-broker.ts";
import { TestCluster, until } from "./test-cluster.ts";

/**
 * The lease and the session, which is long enough for a thread on a busy machine. All tests share one block of more
 * than twice this time.
 */
const LIMIT_MS = 5_000;
const BLOCK_MS = 11_000;
const TESTS = 4;

const [cluster, secure] = await Promise.all([
  TestCluster.start({ flags: STEADY_LEADERS }),
  startSecureBroker([], TestCluster.start),
]);
after(() => Promise.all([cluster[Symbol.asyncDispose](), secure.stop()]));
const quire = await cluster.connect();

const block = (ms: number): void => void Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
const unblocked = gate();
let handlers = 0;

/** Waits until a handler of each test runs. The last one blocks. */
async function blockTogether(): Promise<void> {
  if (++handlers === TESTS) {
    block(BLOCK_MS);
    unblocked.open();
  }
  await unblocked.opened;
}

describe("while a handler blocks the event loop", { concurrency: true, timeout: WAIT_MS_MAX }, () => {
  test("a worker keeps its job for several leases", async () => {
    const { topic, queue } = await createJobs(quire, "blocking");
    await topic.send(0);
    await using worker = await topic.work(GROUP, blockTogether, { leaseMs: LIMIT_MS });
    // A request that is in flight during the block would miss its deadline.
    await until("the verdict", () => Object.values(worker.results).some((count) => count > 0));
    const { totals } = await untilQueue(queue, ({ totals }) => totals.done === 1);
    assert.deepEqual([totals.lostLeases, totals.lateResults], [0, 0]);
  });

  test("a worker keeps its lease with its credential", async () => {
    const { security } = secure.admin;
    await createJobs(secure.admin, "blocked");
    await security.createUser("blocked");
    await security.changeRules({
      add: (["topic", "group"] as const).map((resource) => ({
        principal: "user:blocked",
        operation: "all",
        resource,
        name: "*",
      })),
    });
    const { secret } = await security.createToken({ user: "blocked" });
    const topic = (
      await secure.cluster.connect({ tls: { caFile: secure.certificates.caFile }, token: async () => secret })
    ).topic("blocked");
    await using worker = await topic.work(GROUP, blockTogether, { leaseMs: LIMIT_MS });
    await topic.send(1);
    await until("the verdict", () => Object.values(worker.results).some((count) => count > 0));
    assert.deepEqual(worker.results, { accepted: 1, late: 0, lost: 0, unknown: 0 });
  });

  test("a lease ends after blockedMsMax, and the result is late if nobody has got the job since", async () => {
    const { topic, queue } = await createJobs(quire, "late");
    const jobs: Job<number>[] = [];
    const handler = async (_: number, job: Job<number>): Promise<void> => {
      jobs.push(job);
      await queue.pause();
      await blockTogether();
      // A broker that was paused at the same time may get the next renewal before it notices the end of the lease.
      while ((await queue.describe()).totals.lostLeases === 0) block(LIMIT_MS);
    };
    await topic.send(0);
    await using worker = await topic.work(GROUP, handler, { leaseMs: LIMIT_MS, blockedMsMax: 0 });
    await until("the job runs", () => jobs.length > 0);
    assert.equal(await jobs[0]?.settled, "late");
    assert.deepEqual(worker.results, { accepted: 0, late: 1, lost: 0, unknown: 0 });
  });

  test("a consumer keeps its partitions for several session timeouts", async () => {
    const { topic } = await createJobs(quire, "consumed");
    const handled: number[] = [];
    const handler = ({ value }: { value: number }): Promise<void> | undefined =>
      handled.push(value) === 1 ? blockTogether() : undefined;
    await using consumer = await topic.consume("blocked", handler, { from: "earliest", sessionTimeoutMs: LIMIT_MS });
    const state = async () => (await quire.groups().describe("blocked")).partitions[0];
    await until(
      "the consumer has the partition",
      async () => consumer.assignment().length === 1 && (await state())?.owner === consumer.memberId,
    );
    const before = await state();
    await topic.send(1);
    await unblocked.opened;
    await topic.send(2);
    await until("the second record is committed", async () => (await state())?.committed === 2);
    const now = await state();
    assert.deepEqual([now?.owner, now?.generation, handled], [before?.owner, before?.generation, [1, 2]]);
  });
});
