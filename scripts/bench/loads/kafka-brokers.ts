/** Runs the load of a Kafka client against Quire or against Kafka. */
import { startCluster } from "../cluster.ts";
import { missingJava } from "../java.ts";
import { startKafka } from "../peers/kafka.ts";
import type { Load, Meter, Setup, Turn } from "../scenario.ts";

/**
 * Java needs this long to compile Kafka and its tools on two cores. After one minute, Kafka has only two thirds of its
 * later rate.
 */
export const WARM_UP_SECONDS = 180;

export interface Brokers {
  readonly addresses: readonly string[];
  readonly meter: Meter;
  /** Must be called with each new topic. */
  readonly onTopic?: (name: string, fsync: boolean) => Promise<unknown>;
}

export type KafkaLoad = (setup: Setup, brokers: Brokers) => Promise<Turn>;

export async function startQuire(setup: Setup): Promise<Brokers & AsyncDisposable> {
  const cluster = await startCluster(setup, { listenerPortBases: { kafka: "free" } });
  return {
    addresses: cluster.local.listenerAddresses("kafka"),
    meter: cluster.meter("record"),
    async onTopic(name, fsync) {
      // No setting of a Kafka client turns off Quire's syncs.
      await cluster.quire.topic(name).update({ settings: { flush: fsync ? "batch" : "interval" } });
      await cluster.untilComplete();
    },
    [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose](),
  };
}

export const onQuire =
  (load: KafkaLoad): Load =>
  async (setup) =>
    await load(setup, await startQuire(setup));

export const onKafka =
  (load: KafkaLoad): Load =>
  async (setup) => {
    const missing = missingJava();
    if (missing !== undefined) throw new Error(`the peer ${missing}`);
    const kafka = await startKafka();
    const turn = await load(setup, kafka);
    kafka.suspend();
    return async (part) => {
      await kafka.resume();
      return await turn(part).finally(kafka.suspend);
    };
  };
