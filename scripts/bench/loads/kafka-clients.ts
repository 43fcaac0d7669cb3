/** The loads of Kafka's Java client, which run against Quire and against Kafka. */
import { randomUUID } from "node:crypto";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { ROOT } from "../builds.js";
import { startCluster } from "../cluster.js";
import { askerOf, missingJava } from "../java.js";
import { kafkaClassPath, startKafka } from "../peers/kafka.js";
import { startProgram } from "../programs.js";
import { type Load, type Meter, type Setup, type Turn, type Work, warmUp } from "../scenario.js";

const PROGRAM = join(ROOT, "scripts", "bench", "loads", "KafkaLoad.java");
/** With the brokers' settings, a client spends more than half of its time on garbage, because each batch of 512 KiB is a humongous object for G1. */
const CLIENT_HEAP = ["-Xms3g", "-Xmx3g", "-Xmn2g", "-XX:+UseParallelGC"];
/** Java needs this long to compile Kafka and its tools on two cores. After one minute, Kafka has only two thirds of its later rate. */
const WARM_UP_SECONDS = 180;
const STREAM_BYTES_MIN = 2e6;
/** The time in which brokers delete the files of a topic. */
const DELETE_MS = 1_000;

interface Java {
  /** Sends a command to `KafkaLoad.java`. */
  ask(command: string): Promise<{ readonly records: number; readonly seconds: number; readonly recordsPerSecond: number }>;
  /** Creates a topic with the durability of the run, and returns its name. */
  createTopic(): Promise<string>;
}

/** Returns the function that runs some seconds of a load. */
export type JavaLoad = (java: Java, setup: Setup) => Promise<(durationMs: number) => Promise<Work>>;

interface Brokers {
  readonly addresses: readonly string[];
  readonly meter: Meter;
  readonly onTopic?: (name: string) => Promise<unknown>;
}

/** Kafka's tools take a number of records instead of a time, so each stream is sized by the speed of the previous one. */
export const javaTools =
  (recordBytes: number): JavaLoad =>
  async ({ ask, createTopic }) => {
    let recordsPerMs = 0;
    return async (durationMs) => {
      const wanted = Math.ceil(Math.max(STREAM_BYTES_MIN / recordBytes, recordsPerMs * durationMs));
      const { records, seconds, recordsPerSecond } = await ask(`stream ${await createTopic()} ${recordBytes} ${wanted}`);
      recordsPerMs = records / seconds / 1_000;
      await sleep(DELETE_MS);
      return { count: records, figures: { "records/s": recordsPerSecond, "MB/s": (recordsPerSecond * recordBytes) / 1e6 } };
    };
  };

export const javaClients: JavaLoad = async ({ ask, createTopic }, setup) => {
  const topic = await createTopic();
  return async (durationMs) => {
    const { records, recordsPerSecond } = await ask(`clients ${topic} ${setup.isSmoke ? 4 : 64} ${durationMs}`);
    return { count: records, figures: { "records/s": recordsPerSecond } };
  };
};

async function warmUpJava(setup: Setup, load: JavaLoad, { addresses, meter, onTopic }: Brokers): Promise<Turn> {
  const java = startProgram("java", [...CLIENT_HEAP, ...kafkaClassPath(), PROGRAM, addresses.join(","), String(setup.fsync)]);
  const ask: Java["ask"] = askerOf(java, "KafkaLoad.java");
  const createTopic = async (): Promise<string> => {
    const name = `load-${randomUUID()}`;
    await ask(`create ${name}`);
    await onTopic?.(name);
    return name;
  };
  return await warmUp(setup, { warmUpSeconds: WARM_UP_SECONDS, meter, run: await load({ ask, createTopic }, setup) });
}

export const onQuire =
  (load: JavaLoad): Load =>
  async (setup) => {
    const cluster = await startCluster(setup, { listenerPortBases: { kafka: "free" } });
    // No setting of a Kafka client turns off Quire's syncs.
    const onTopic = (name: string) => cluster.quire.topic(name).update({ settings: { flush: setup.fsync ? "batch" : "interval" } });
    return await warmUpJava(setup, load, { addresses: cluster.local.listenerAddresses("kafka"), meter: cluster.meter("record"), onTopic });
  };

export const onKafka =
  (load: JavaLoad): Load =>
  async (setup) => {
    const missing = missingJava();
    if (missing !== undefined) throw new Error(`the peer ${missing}`);
    const kafka = await startKafka();
    const turn = await warmUpJava(setup, load, kafka);
    kafka.suspend();
    return async () => {
      await kafka.resume();
      return await turn().finally(kafka.suspend);
    };
  };
