/** The programs that the scenario `bystander` runs beside its bystanders. */
import { once } from "node:events";
import { rmSync } from "node:fs";
import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises";
import type { Topic } from "../../../src/client/index.ts";
import type { Cluster } from "../cluster.ts";
import { createFolder, runProgram, startWorker } from "../programs.ts";
import type { Setup } from "../scenario.ts";
import { BODY, connectAmqp, QUORUM } from "./amqp-channels.ts";
import type { MqttCalls } from "./mqtt-program.ts";

/** Prepares a program, and returns its heavy part. The cluster is new, and is discarded afterwards. */
export type HeavyProgram = (cluster: Cluster, setup: Setup) => Promise<() => Promise<unknown>>;

const RECORD = Buffer.alloc(1_024, "x");
/** Brokers continue with some work after they have answered. */
const AFTERMATH_MS = 5_000;

const sized = ({ isSmoke }: Setup, count: number): number => (isSmoke ? Math.ceil(count / 200) : count);
const endMsOf = (setup: Setup): number => performance.now() + 1_000 * (setup.turnSeconds ?? 10);
const aftermath = (setup: Setup): Promise<void> => sleep(sized(setup, AFTERMATH_MS));

function* recordsWhile(continues: (count: number) => boolean): Generator<Buffer> {
  for (let count = 0; continues(count); count++) yield RECORD;
}

async function filledTopic(cluster: Cluster, partitions: number, records: number): Promise<Topic<Uint8Array>> {
  const topic = await cluster.createTopic("heavy", { partitions });
  let key = 0;
  await topic.sendAll(
    recordsWhile((count) => count < records),
    { key: () => String(key++) },
  );
  return topic;
}

export const HEAVY_PROGRAMS: Readonly<Record<string, HeavyProgram>> = {
  async "a bulk producer"(cluster, setup) {
    const topic = await cluster.createTopic("heavy", { partitions: 6 });
    return () => {
      const endMs = endMsOf(setup);
      return topic.sendAll(recordsWhile(() => performance.now() < endMs));
    };
  },

  async "an AMQP publisher without confirms"(cluster, setup) {
    const connection = await connectAmqp(cluster.local.listenerAddresses("amqp")[0]);
    const channel = await connection.createChannel();
    await channel.assertQueue("heavy", QUORUM);
    return async () => {
      for (const endMs = endMsOf(setup); performance.now() < endMs; await nextTurn()) {
        while (channel.sendToQueue("heavy", BODY));
        await once(channel, "drain");
      }
      await channel.close();
      await connection.close();
    };
  },

  async "a reader of 1 GB of backlog"(cluster, setup) {
    const topic = await filledTopic(cluster, 6, sized(setup, 1_000_000));
    return async () => {
      for await (const _ of topic.read({ from: "earliest", to: "latest" }).batches());
    };
  },

  async "10,000 MQTT devices that reconnect"(cluster, setup) {
    const [addresses, count] = [cluster.local.listenerAddresses("mqtt"), sized(setup, 10_000)];
    const devices = startWorker<MqttCalls>(new URL("mqtt-program.ts", import.meta.url), "devices");
    await devices.call("fillSessions", addresses, 0, count);
    await devices.call("fillRetained", addresses, count);
    const numbers = Array.from({ length: count }, (_, number) => number);
    return () => devices.call("resume", addresses, numbers).finally(() => devices.kill());
  },

  async "an import of 2,000 queues"({ quire }, setup) {
    const names = Array.from({ length: sized(setup, 2_000) }, (_, number) => `queue-${number}`);
    const definitions = {
      queues: names.map((name) => ({ vhost: "/", name, durable: true, ...QUORUM })),
      bindings: names.map((name) => ({
        vhost: "/",
        source: "amq.direct",
        destination: name,
        destination_type: "queue",
        routing_key: name,
      })),
    };
    return async () => {
      await quire.amqp().importDefinitions(definitions);
      const imported = (await quire.amqp().list("queue")).filter(({ name }) => name.startsWith("queue-")).length;
      if (imported !== names.length) throw new Error(`the import has created ${imported} of ${names.length} queues`);
      await aftermath(setup);
    };
  },

  async "a backup of 1 GB in 100 partitions"(cluster, setup) {
    await filledTopic(cluster, sized(setup, 100), sized(setup, 1_000_000));
    const [{ node, program }, folder] = [setup.build, createFolder("backup")];
    return async () => {
      await runProgram(node, [program, "backup", "create", folder, "--brokers", cluster.local.addresses.join()]);
      rmSync(folder, { recursive: true });
    };
  },

  async "the deletion of 2,000 partitions"(cluster, setup) {
    const topic = await filledTopic(cluster, sized(setup, 2_000), sized(setup, 100_000));
    return () => topic.delete().then(() => aftermath(setup));
  },

  async "a broker with 2,000 partitions that is killed and returns"(cluster, setup) {
    await filledTopic(cluster, sized(setup, 2_000), sized(setup, 100_000));
    const victim = cluster.local.broker(3);
    return async () => {
      victim.signal("SIGKILL");
      await Promise.all([victim.gone(), aftermath(setup)]);
      await victim.start();
      await cluster.untilComplete();
      await aftermath(setup);
    };
  },
};
