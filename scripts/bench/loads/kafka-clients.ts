/** The loads of Kafka's Java client, which run against Quire and against Kafka. */
import { randomUUID } from "node:crypto";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { ROOT } from "../builds.ts";
import { askerOf } from "../java.ts";
import { kafkaClassPath } from "../peers/kafka.ts";
import { startProgram } from "../programs.ts";
import { type Setup, type Work, warmUp } from "../scenario.ts";
import { type KafkaLoad, WARM_UP_SECONDS } from "./kafka-brokers.ts";

const PROGRAM = join(ROOT, "scripts", "bench", "loads", "KafkaLoad.java");
/**
 * With the brokers' settings, a client spends more than half of its time on garbage, because each batch of 512 KiB is a
 * humongous object for G1.
 */
const CLIENT_HEAP = ["-Xms3g", "-Xmx3g", "-Xmn2g", "-XX:+UseParallelGC"];
const STREAM_BYTES_MIN = 2e6;
/** The time in which brokers delete the files of a topic. */
const DELETE_MS = 1_000;

interface Java {
  /** Sends a command to `KafkaLoad.java`. */
  ask(
    command: string,
  ): Promise<{ readonly records: number; readonly seconds: number; readonly recordsPerSecond: number }>;
  /** Creates a topic with the durability of the run, and returns its name. */
  createTopic(): Promise<string>;
}

/** Returns the function that runs some seconds of a load. */
type JavaLoad = (java: Java, setup: Setup) => Promise<(durationMs: number) => Promise<Work>>;

/**
 * Kafka's tools take a number of records instead of a time, so each stream is sized by the speed of the previous one.
 */
export const javaTools = (recordBytes: number): KafkaLoad =>
  inJava(async ({ ask, createTopic }) => {
    let recordsPerMs = 0;
    return async (durationMs) => {
      const wanted = Math.ceil(Math.max(STREAM_BYTES_MIN / recordBytes, recordsPerMs * durationMs));
      const { records, seconds, recordsPerSecond } = await ask(
        `stream ${await createTopic()} ${recordBytes} ${wanted}`,
      );
      recordsPerMs = records / seconds / 1_000;
      await sleep(DELETE_MS);
      return {
        count: records,
        figures: { "records/s": recordsPerSecond, "MB/s": (recordsPerSecond * recordBytes) / 1e6 },
      };
    };
  });

export const javaClients = inJava(async ({ ask, createTopic }, setup) => {
  const topic = await createTopic();
  return async (durationMs) => {
    const { records, recordsPerSecond } = await ask(`clients ${topic} ${setup.isSmoke ? 4 : 64} ${durationMs}`);
    return { count: records, figures: { "records/s": recordsPerSecond } };
  };
});

function inJava(load: JavaLoad): KafkaLoad {
  return async (setup, { addresses, meter, onTopic }) => {
    const java = startProgram("java", [
      ...CLIENT_HEAP,
      ...kafkaClassPath(),
      PROGRAM,
      addresses.join(","),
      String(setup.fsync),
    ]);
    const ask: Java["ask"] = askerOf(java, "KafkaLoad.java");
    const createTopic = async (): Promise<string> => {
      const name = `load-${randomUUID()}`;
      await ask(`create ${name}`);
      await onTopic?.(name, setup.fsync);
      return name;
    };
    return await warmUp(setup, { warmUpSeconds: WARM_UP_SECONDS, meter, run: await load({ ask, createTopic }, setup) });
  };
}
