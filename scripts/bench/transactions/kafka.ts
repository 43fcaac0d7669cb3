import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { KafkaPeer, startJava } from "../kafka-peer.js";
import type { Figures } from "../queues/rows.js";
import type { LineProcess } from "./line-process.js";

const CLIENT = join("scripts", "bench", "transactions", "KafkaLoad.java");

/** Kafka and its Java client. Both modes use the same brokers, so one warm-up serves both, and the rounds of Quire and Kafka can alternate. */
export class Kafka implements AsyncDisposable {
  readonly #peer: KafkaPeer;
  readonly #client: LineProcess;

  private constructor(peer: KafkaPeer) {
    this.#peer = peer;
    this.#client = startJava(CLIENT, [peer.addresses.join(",")]);
  }

  /** Returns undefined, after a message, if Java or Maven is missing. */
  static async start(): Promise<Kafka | undefined> {
    const peer = await KafkaPeer.start();
    const kafka = peer && new Kafka(peer);
    await kafka?.run("ready");
    return kafka;
  }

  /** Runs a command of `KafkaLoad.java`, and returns its rate. Afterwards, no write of Kafka is left that could slow down the next measurement. */
  async run(command: string): Promise<number> {
    const rate = await this.#client.ask<number>(command);
    await promisify(execFile)("sync");
    return rate;
  }

  /** Runs a command with and without fsync, and compares its rates with that of Quire. */
  async compare(command: string, rate: number): Promise<Figures> {
    await this.run("fsync true");
    const kafkaFsync = await this.run(command);
    await this.run("fsync false");
    const kafka = await this.run(command);
    return { kafka, timesKafka: rate / kafka, kafkaFsync, timesKafkaFsync: rate / kafkaFsync };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#client[Symbol.asyncDispose]();
    this.#peer[Symbol.dispose]();
  }
}
