/** Gathers the statistics below `$SYS/broker` while a client subscribes to them. */
import { sumOf } from "../../../../base/algorithms/sum-of.ts";
import type { Timer } from "../../../../base/ports.ts";
import { runSliced, visitEach } from "../../../../base/scheduler/sliced.ts";
import type { MqttSummary } from "../../model/descriptions.ts";
import type { MqttRouting } from "../mqtt-routing.ts";
import { expected } from "../retrying.ts";
import type { WireTraffic } from "../session-port.ts";
import { brokerValues, clusterValues, type SysValues } from "./sys-values.ts";

export interface SysReader {
  readonly needsCluster: boolean;
  offer(values: SysValues): void;
}

export interface SysOptions {
  /** The setting `mqtt.sysIntervalMs`. */
  readonly intervalMs: number;
  readonly release: string;
  /** @throws QuireError */
  summary(): Promise<MqttSummary>;
}

interface Counted {
  readonly routing: MqttRouting;
  readonly wire: WireTraffic;
  readonly traffic: Record<"received" | "delivered", readonly number[]>;
}

/** New subscriptions share a summary for this long, so clients cannot flood the coordinators with requests. */
const SUMMARY_REUSE_MS = 1_000;

/** Collects the statistics below `$SYS/broker`. Without readers, it has no timer and asks no other broker. */
export class SysReporter {
  readonly #host: Counted;
  readonly #options: SysOptions;
  readonly #startedMs: number;
  readonly #readers = new Set<SysReader>();
  /** The readers that wait for the summary. Undefined while none is requested. */
  #waiting: Set<SysReader> | undefined;
  #latest: { readonly values: SysValues; readonly untilMs: number } | undefined;
  #timer: Timer | undefined;
  #isInRound = false;

  constructor(host: Counted, options: SysOptions) {
    this.#host = host;
    this.#options = options;
    this.#startedMs = host.routing.clock.monotonicMs();
  }

  /** Offers the present values, also to a known reader. */
  add(reader: SysReader): void {
    const { intervalMs } = this.#options;
    if (intervalMs === 0) return;
    this.#readers.add(reader);
    this.#timer ??= this.#host.routing.clock.every(intervalMs, () => void this.#round());
    this.#serve(reader, this.#ofBroker());
  }

  remove(reader: SysReader): void {
    this.#readers.delete(reader);
    this.#waiting?.delete(reader);
    if (this.#readers.size > 0) return;
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  async #round(): Promise<void> {
    if (this.#isInRound) return;
    this.#isInRound = true;
    const values = this.#ofBroker();
    await this.#each(this.#readers, (reader) => this.#serve(reader, values));
    this.#isInRound = false;
  }

  /** The broker's own values never wait for the cluster. */
  #serve(reader: SysReader, ofBroker: SysValues): void {
    reader.offer(ofBroker);
    if (!reader.needsCluster) return;
    if (this.#latest !== undefined && this.#host.routing.clock.monotonicMs() < this.#latest.untilMs)
      reader.offer(this.#latest.values);
    else if (this.#waiting?.add(reader) === undefined) void this.#askCluster(new Set([reader]));
  }

  async #askCluster(waiting: Set<SysReader>): Promise<void> {
    this.#waiting = waiting;
    // After a failure, the next round asks again.
    const values = await this.#options.summary().then(clusterValues, (thrown: unknown): SysValues => {
      expected(thrown);
      return new Map();
    });
    this.#waiting = undefined;
    this.#latest = { values, untilMs: this.#host.routing.clock.monotonicMs() + SUMMARY_REUSE_MS };
    await this.#each(waiting, (reader) => reader.offer(values));
  }

  #each(readers: Iterable<SysReader>, visit: (reader: SysReader) => void): Promise<void> {
    return runSliced(this.#host.routing.scheduler.of({}), visitEach(readers, visit));
  }

  #ofBroker(): SysValues {
    const { routing, wire, traffic } = this.#host;
    return brokerValues({
      release: this.#options.release,
      uptimeMs: routing.clock.monotonicMs() - this.#startedMs,
      wire,
      received: sumOf(traffic.received, (count) => count),
      delivered: sumOf(traffic.delivered, (count) => count),
      dropped: sumOf([...routing.mqtt.dropped.totals], ([, count]) => count),
    });
  }
}
