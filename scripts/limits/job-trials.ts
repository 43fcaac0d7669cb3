/** The limits of priorities, ordered keys, tenants and flows. */
import assert from "node:assert/strict";
import { queueLimits } from "../../src/base/limits.ts";
import { flowLimits } from "../../src/base/queues/flow-link.ts";
import type { Topic, WorkOptions } from "../../src/client/index.ts";
import { numbersBelow, samplesOf, type Trials } from "./trial.ts";

const PRIORITIZED_JOBS = 1_000_000;
const ORDERED_KEYS = 200_000;
const DAY_MS = 86_400_000;
const MANY = { concurrency: 1_000 };

/** Runs a worker until `handle` returns true, and rejects if it throws. */
async function workUntil(
  topic: Topic<number>,
  group: string,
  options: WorkOptions,
  handle: (value: number) => boolean,
): Promise<void> {
  let outcome = { resolve: (): void => {}, reject: (_: unknown): void => {} };
  const done = new Promise<void>((resolve, reject) => (outcome = { resolve, reject }));
  const onJob = (value: number): void => {
    try {
      if (handle(value)) outcome.resolve();
    } catch (thrown) {
      outcome.reject(thrown);
    }
  };
  const [worker] = await Promise.all([topic.work(group, onJob, options), done]);
  await worker.close();
}

export const JOB_TRIALS: Trials = {
  "prioritized-jobs": {
    limit: PRIORITIZED_JOBS,
    populate({ quire }, count) {
      const topic = quire.topic<number>("prioritized");
      // Each round adds one urgent job.
      const backlog = count - 2;
      return {
        async create() {
          await topic.create({ partitions: 1 });
          await topic.queue("unserved").create();
          await topic.sendAll(numbersBelow(backlog), { job: () => ({ priority: 1 }) });
        },
        async use(round) {
          await topic.send(-1 - round, { priority: 9 });
          let earlier = 0;
          await workUntil(topic, "hurried", {}, (value) => {
            assert.ok(earlier++ < Math.max(100, backlog / 2), "the urgent job passes the backlog");
            return value === -1 - round;
          });
          assert.equal((await topic.queue("unserved").job({ partition: 0, offset: backlog - 1 }))?.priority, 1);
        },
      };
    },
  },

  "ordered-keys": {
    limit: ORDERED_KEYS,
    populate({ quire }, count) {
      const topic = quire.topic<number>("keyed");
      const handledOf = new Uint8Array(count);
      let handled = 0;
      const sendRound = (round: number) =>
        topic.sendAll(
          Array.from(numbersBelow(count), (key) => round * count + key),
          { key: (value) => `key-${value % count}` },
        );
      return {
        create: () => topic.create({ partitions: 1 }).then(() => sendRound(0)),
        // Each round handles two jobs of each key, of which the first one is older than the round.
        async use(round) {
          await sendRound(2 * round + 1);
          await workUntil(topic, "in-order", { ...MANY, order: "key" }, (value) => {
            assert.equal(Math.floor(value / count), handledOf[value % count]);
            handledOf[value % count] = Math.floor(value / count) + 1;
            return ++handled === 2 * (round + 1) * count;
          });
          await sendRound(2 * round + 2);
        },
      };
    },
  },

  tenants: {
    limit: queueLimits.tenantsPerPartition,
    populate({ quire }, count) {
      const topic = quire.topic<number>("rented");
      const options = { ...MANY, tenantLimits: { rate: 1, ratePeriodMs: DAY_MS } };
      const send = (tenants: Iterable<number>) => topic.sendAll(tenants, { job: (at) => ({ tenant: `tenant-${at}` }) });
      // Each round adds one tenant.
      const early = count - 2;
      return {
        async create() {
          await topic.create({ partitions: 1 });
          await send(numbersBelow(early));
          let handled = 0;
          await workUntil(topic, "limited", options, () => ++handled === early);
        },
        async use(round) {
          await send([...samplesOf(early), early + round]);
          await workUntil(topic, "limited", options, (tenant) => {
            assert.equal(tenant, early + round, "the other tenants have used up their rate");
            return true;
          });
        },
      };
    },
  },

  "flow-jobs": {
    limit: flowLimits.jobs,
    populate({ quire }, count) {
      const topic = quire.topic<number>("flowing");
      const job = (value: number) => ({ topic, group: "steps", value });
      const send = (jobs: number) => {
        const parents = Math.ceil((jobs - 1) / flowLimits.children);
        const leavesOf = (parent: number) =>
          Array.from({ length: Math.ceil((jobs - 1 - parents - parent) / parents) }, () => job(2));
        return quire.sendFlow({
          ...job(0),
          children: Array.from(numbersBelow(parents), (parent) => ({ ...job(1), children: leavesOf(parent) })),
        });
      };
      return {
        add: (number) => send(number + 1),
        create: () => topic.create({ partitions: 3 }).then(() => send(count)),
        // The flow of the second round waits through the restart.
        async use(round) {
          let handled = 0;
          await workUntil(topic, "steps", MANY, (level) => {
            assert.equal(level === 0, ++handled === count, "the root runs last");
            return level === 0;
          });
          if (round === 0) await send(count);
        },
      };
    },
  },
};
