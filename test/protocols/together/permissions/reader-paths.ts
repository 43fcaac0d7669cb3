/** The paths on which a client of any protocol, or the console, reads a topic. */
import type { TestContext } from "node:test";
import { FetchClient } from "../../../../src/protocols/kafka/tools/wire-client/generated/fetch.ts";
import { succeeded } from "../../../../src/protocols/kafka/tools/wire-client/kafka-error.ts";
import { protoTimeOf } from "../../../../src/protocols/rocketmq/listener/messages.ts";
import { serveApi } from "../../../console/api/harness.ts";
import { pullFrom, sendBack, subscribe } from "../../rocketmq/support/remoting-pulls.ts";
import type { Path } from "./paths.ts";
import { SECRET, type Stage } from "./stage.ts";

/** @param start begins to receive the topic `from`, in a reader that stays open */
const receiving = (
  needs: readonly string[],
  start: (stage: Stage, got: (value: unknown) => void) => Promise<{ done: Promise<unknown> }>,
): Path => ({
  needs,
  async open(stage) {
    const values: unknown[] = [];
    (await start(stage, (value) => void values.push(value))).done.catch(() => {});
    await stage.settle();
    return { send: () => stage.admin.from.send(SECRET), arrived: () => values.includes(SECRET) };
  },
});

/** A page of the console, which the user has already opened once. */
const inConsole = (needs: readonly string[], path: string, prepare: (stage: Stage) => Promise<unknown>): Path => ({
  needs,
  setUp: ["describe topic from"],
  async open(stage) {
    await prepare(stage);
    const { url } = await serveApi({ after: stage.defer } as TestContext, stage.shop.quire);
    const arrived = async (): Promise<boolean> => (await (await fetch(url + path)).text()).includes(SECRET);
    await arrived();
    return { arrived };
  },
});

const sendRecord = ({ admin }: Stage) => admin.from.send(SECRET);
const sendJob = (stage: Stage) =>
  stage.admin.from
    .queue("g")
    .create()
    .then(() => sendRecord(stage));

export const readerPaths: Readonly<Record<string, Path>> = {
  Reader: {
    needs: ["read topic from"],
    async open({ admin, shop }) {
      const reader = shop.from.read({ from: "earliest" })[Symbol.asyncIterator]();
      await admin.from.send("");
      await reader.next();
      return {
        send: () => admin.from.send(SECRET),
        arrived: async () => (await reader.next()).value?.value === SECRET,
      };
    },
  },
  "Reader: of Kafka": {
    needs: ["read topic from"],
    async open({ admin, shop }) {
      const { kafka } = shop.kafka();
      await kafka.refresh();
      const leader = kafka.leaderOf({ topic: "from", partition: 0 });
      const topics = [{ topic: "from", partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1_000 }] }];
      const arrived = async (): Promise<boolean> => {
        const { responses } = await kafka.brokers.send(
          leader,
          FetchClient,
          { replicaId: -1, maxWaitMs: 0, minBytes: 0, topics },
          { maxVersion: 12 },
        );
        return succeeded("fetching", responses[0]?.partitions[0]).records?.includes(SECRET) === true;
      };
      await arrived();
      return { send: () => admin.from.send(SECRET), arrived };
    },
  },
  "Consumer or worker: consumer": receiving(["read topic from", "read group g"], ({ shop }, got) =>
    shop.from.consume("g", ({ value }) => got(value)),
  ),
  "Consumer or worker: worker": receiving(["read topic from", "read group g"], ({ shop }, got) =>
    shop.from.work("g", got),
  ),
  "Consumer or worker: of a share group": {
    needs: ["read topic from", "read group from"],
    async open({ admin, shop }) {
      const member = await shop.kafka().join();
      await member.fetch();
      return {
        send: () => admin.from.send(SECRET),
        arrived: async () => (await member.fetch()).join().includes(SECRET),
      };
    },
  },
  "Consumer or worker: of RocketMQ": receiving(["read topic from", "read group g"], async ({ shop }, got) => {
    const times = { invisibleDuration: protoTimeOf(10_000), longPollingTimeout: protoTimeOf(20_000) };
    const request = { group: { name: "g" }, messageQueue: { topic: { name: "from" } }, batchSize: 1, ...times };
    const received = (await shop.rocketmq()).receive(request, { timeoutMs: 30_000 });
    return { done: received.then(({ messages }) => got(String(messages[0]?.body).includes(SECRET) && SECRET)) };
  }),
  "Consumer or worker: of Remoting": receiving(["read topic from", "read group g"], async ({ shop }, got) => {
    const pulled = pullFrom(await shop.remoting(), "from", 0, { group: "g", waitMs: 20_000 });
    return { done: pulled.then(({ bodies }) => got(bodies.join().includes(SECRET) && SECRET)) };
  }),
  "Retry of a Remoting consumer": {
    needs: ["read topic from", "read group g"],
    implied: ["write topic RETRY.g", "read topic RETRY.g"],
    async open({ admin, shop }) {
      await admin.from.send(SECRET);
      const client = await shop.remoting();
      await subscribe(client, "g", { topic: "from" });
      const [message] = (await pullFrom(client, "from", 0, { group: "g" })).messages;
      return {
        send: () => sendBack(client, "g", message, { delayLevel: 1 }),
        arrived: async () => (await pullFrom(client, "%RETRY%g", 0, { group: "g" })).bodies.join().includes(SECRET),
      };
    },
  },
  "Console: a record": inConsole(["read topic from"], "/topics/from/records/0/0", sendRecord),
  "Console: a download": inConsole(["read topic from"], "/topics/from/records/0/0/value", sendRecord),
  "Console: a search": inConsole(["read topic from"], "/topics/from/records", sendRecord),
  "Console: a list of jobs": inConsole(
    ["read topic from", "describe group g"],
    "/queues/from/g/jobs?state=waiting",
    sendJob,
  ),
  "Console: a job": inConsole(
    ["read topic from", "describe group g"],
    "/queues/from/g/job?partition=0&offset=0",
    sendJob,
  ),
  "Console: a schedule": inConsole(["read topic from"], "/topics/from/schedules", ({ admin }) =>
    admin.from.schedule("s", SECRET, { everyMs: 3_600_000 }),
  ),
};
