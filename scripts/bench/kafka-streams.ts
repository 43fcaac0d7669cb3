import { execFile } from "node:child_process";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { KafkaPeer, startJava } from "./kafka-peer.js";
import type { KafkaResult } from "./rows.js";
import type { LineProcess } from "./transactions/line-process.js";

const PROGRAM = join("scripts", "measure", "KafkaPerformance.java");
/** Java needs this long to compile the brokers and the tools on two cores. After one minute, Kafka has only two thirds of its later rate at 100 bytes. */
const WARM_UP_SECONDS = 180;
const STREAM_SECONDS = 8;
const STREAM_SECONDS_MIN = 3;
/** Kafka's tools take a number of records, and not a time. Streams begin with this size, and each is sized by the time of the one before. */
const STREAM_BYTES_MIN = 20e6;
/** The time for the brokers to reconnect after a suspension, or to delete the files of a topic. */
const SETTLE_MS = 1_000;

/** The answer of `KafkaPerformance.java` to the command `stream`. */
export interface Stream {
  readonly seconds: number;
  readonly cpuSeconds: number;
  /** Without the start and the end of the tools, which take about a second. */
  readonly steadyRecordsPerSecond: number | null;
}

/** Kafka under the load of its own two tools. It is started once, and suspended between its turns, because even an idle Kafka takes processor time. */
export class KafkaStreams implements AsyncDisposable {
  readonly #peer: KafkaPeer;
  readonly #tools: LineProcess = startJava(PROGRAM);
  readonly #share: number;
  /** The size of the next stream of each kind. */
  readonly #streamBytes = new Map<string, number>();

  private constructor(peer: KafkaPeer, share: number) {
    this.#peer = peer;
    this.#share = share;
  }

  /** Returns undefined, after a message, if Java or Maven is missing. @param share factor for times */
  static async start(share: number): Promise<KafkaStreams | undefined> {
    const peer = await KafkaPeer.start();
    return peer && new KafkaStreams(peer, share);
  }

  /** The first call also warms Kafka up. */
  async measure(recordBytes: number): Promise<KafkaResult> {
    this.#peer.signal("SIGCONT");
    try {
      await sleep(SETTLE_MS);
      const warmMs = performance.now() + (this.#streamBytes.size === 0 ? WARM_UP_SECONDS * this.#share * 1e3 : 0);
      for (let turn = 0; performance.now() < warmMs; turn++) await this.#rate(recordBytes, turn % 2 === 0);
      return { withFsync: await this.#rate(recordBytes, true), withoutFsync: await this.#rate(recordBytes, false) };
    } finally {
      this.#peer.signal("SIGSTOP");
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#tools[Symbol.asyncDispose]();
    this.#peer[Symbol.dispose]();
  }

  /** Returns the MB/s of the first stream that is long enough. The size at least doubles after each shorter one. */
  async #rate(recordBytes: number, fsync: boolean): Promise<number> {
    const kind = `${fsync} ${recordBytes}`;
    const wantedSeconds = Math.max(STREAM_SECONDS_MIN, STREAM_SECONDS * this.#share);
    for (;;) {
      const bytes = this.#streamBytes.get(kind) ?? STREAM_BYTES_MIN;
      const records = Math.ceil(bytes / recordBytes);
      const { seconds, steadyRecordsPerSecond } = await this.#tools.ask<Stream>(`stream ${this.#peer.addresses.join(",")} ${kind} ${records}`);
      this.#streamBytes.set(kind, Math.max(STREAM_BYTES_MIN, (bytes * wantedSeconds) / seconds));
      // No write may be left that slows down the next measurement.
      await sleep(SETTLE_MS);
      await promisify(execFile)("sync");
      if (seconds >= wantedSeconds / 2) return ((steadyRecordsPerSecond ?? records / seconds) * recordBytes) / 1e6;
    }
  }
}
