import assert from "node:assert/strict";
import { test } from "node:test";
import { partitionOfKey } from "../../../src/base/algorithms/murmur2.ts";
import { KIB, MIB } from "../../../src/base/limits.ts";
import { type ConnectOptions, type Topic, text } from "../../../src/client/index.ts";
import { numbers, Scenario, SECOND_MS } from "./scenario.ts";

const VALUE = "v".repeat(KIB);
/** The rate of the link to each broker. A full send buffer takes more than a second to pass the three links. */
const BYTES_PER_MS = 250;
/**
 * The window begins with a full send buffer. Where that takes two seconds to drain, the first probe may need this long
 * to find the window's size.
 */
const SETTLING_MS = 14 * SECOND_MS;

async function* asynchronous(values: Iterable<string>): AsyncGenerator<string> {
  yield* values;
}

/** A client behind slow links that sends as fast as it can. */
class Flood {
  acknowledged = 0;
  readonly topic: Topic<string>;
  readonly close: () => Promise<void>;
  readonly #scenario: Scenario;
  readonly #takenMs: number[] = [];
  #delaysMs: number[] = [];

  private constructor(scenario: Scenario, topic: Topic<string>, close: () => Promise<void>) {
    this.#scenario = scenario;
    this.topic = topic;
    this.close = close;
  }

  static async connect(
    scenario: Scenario,
    options: Omit<ConnectOptions, "brokers"> = {},
    roundTripMs = 0,
  ): Promise<Flood> {
    const { quire, topic, process } = await scenario.connect({ batchBytes: 3 * KIB, bufferBytesMax: MIB, ...options });
    for (const broker of scenario.brokers) {
      const link = scenario.network.link(process.machine.name, broker.process?.machine.name ?? "");
      link.bytesPerMs = BYTES_PER_MS;
      link.extraDelayMs = roundTripMs;
    }
    return new Flood(scenario, quire.topic(topic.name, { serializer: text }), () => quire.close());
  }

  /** The number of records without an acknowledgement. */
  get backlog(): number {
    return this.#takenMs.length - this.acknowledged;
  }

  /**
   * Sends for `beforeMs` and 2 s more. Returns the records per second until the last acknowledgement, and the median
   * delay of the last 2 s.
   */
  async measure(
    iterable: "synchronous" | "asynchronous" = "synchronous",
    beforeMs = 6 * SECOND_MS,
  ): Promise<{ rate: number; medianMs: number }> {
    let isStopped = false;
    const startMs = this.#scenario.nowMs;
    const values = this.values(() => isStopped);
    const sending = this.send(iterable === "synchronous" ? values : asynchronous(values));
    await this.#scenario.sleep(beforeMs);
    this.#delaysMs = [];
    await this.#scenario.sleep(2 * SECOND_MS);
    const delaysMs = this.#delaysMs.toSorted((a, b) => a - b);
    isStopped = true;
    await sending;
    return {
      rate: (this.acknowledged * SECOND_MS) / (this.#scenario.nowMs - startMs),
      medianMs: delaysMs[delaysMs.length >> 1] ?? 0,
    };
  }

  send(values: Iterable<string> | AsyncIterable<string>, key?: () => string): Promise<unknown> {
    // Counts from the time at which `sendAll` took the value, as if acknowledgements came in the order of the values.
    const onProgress = (total: number): void => {
      for (; this.acknowledged < total; this.acknowledged++)
        this.#delaysMs.push(this.#scenario.nowMs - (this.#takenMs[this.acknowledged] ?? 0));
    };
    return this.topic.sendAll(values, { onProgress, ...(key && { key }) });
  }

  *values(until: () => boolean): Generator<string> {
    while (!until()) {
      this.#takenMs.push(this.#scenario.nowMs);
      yield VALUE;
    }
  }
}

const SIX = { partitions: 6 };

for (const [roundTripMs, medianMsMax, iterable] of [
  [0, 150, "synchronous"],
  [120, 300, "asynchronous"],
] as const) {
  test(`sendAll keeps its throughput and loses the queue at a round trip of ${roundTripMs} ms (${iterable} values)`, () =>
    Scenario.run(async (scenario) => {
      const without = await (await Flood.connect(scenario, { sendDelayTargetMs: 0 }, roundTripMs)).measure();
      const paced = await (await Flood.connect(scenario, {}, roundTripMs)).measure(
        iterable,
        roundTripMs > 0 ? SETTLING_MS : undefined,
      );
      // So short a run pays for the first probes, and a small window leaves one of the three links idle at times.
      assert.ok(
        without.medianMs > SECOND_MS && paced.medianMs <= medianMsMax && paced.rate >= 0.8 * without.rate,
        JSON.stringify({ without, paced }),
      );
    }, SIX));
}

test("a small window refuses neither sends nor the first turn of a sendAll that the program does not await", () =>
  Scenario.run(async (scenario) => {
    const flood = await Flood.connect(scenario, { sendsWaitingMax: 1, bufferBytesMax: 2 * MIB });
    await flood.measure();
    const sends = Array.from({ length: 400 }, () => flood.topic.send(VALUE));
    const large = flood.topic.send(VALUE.repeat(300));
    const all = flood.topic.sendAll(Array.from({ length: 400 }, () => VALUE));
    await Promise.all([flood.close(), large, all, ...sends]);
  }, SIX));

test("a slow leader that gets a sixth of the keys slows sendAll down, and does not fill the send buffer", () =>
  Scenario.run(async (scenario) => {
    const flood = await Flood.connect(scenario);
    // The leader of partition 0 also leads partition 3, which gets no keys.
    const candidates = numbers(100).map(String);
    const keys = [0, 1, 2, 4, 5, 1].map((partition) =>
      candidates.find((key) => partitionOfKey(Buffer.from(key), SIX.partitions) === partition),
    );
    let isStopped = false;
    let taken = 0;
    const sending = flood.send(
      flood.values(() => isStopped),
      () => keys[taken++ % keys.length] ?? "",
    );
    await scenario.sleep(5 * SECOND_MS);
    scenario.network.link("client-2", scenario.leader?.process?.machine.name ?? "").bytesPerMs = 40;
    await scenario.sleep(2 * SECOND_MS);
    const before = flood.acknowledged;
    let backlogMax = 0;
    for (let step = 0; step < 150; step++) {
      await scenario.sleep(100);
      backlogMax = Math.max(backlogMax, taken - flood.acknowledged);
    }
    const rate = (flood.acknowledged - before) / 15;
    // The buffer holds 1,000 records. The slow link passes 38 records per second, which allows 230 in all.
    assert.ok(backlogMax <= 250 && rate >= 210, JSON.stringify({ backlogMax, rate }));
    isStopped = true;
    await sending;
  }, SIX));

for (const [partitions, rateMin] of [
  [2, 180],
  [30, 400],
] as const) {
  test(`records without keys pass a very slow leader, and do not fill the send buffer (${partitions} partitions)`, () =>
    Scenario.run(
      async (scenario) => {
        const flood = await Flood.connect(scenario);
        let isStopped = false;
        const sending = flood.send(flood.values(() => isStopped));
        await scenario.sleep(SETTLING_MS);
        const link = scenario.network.link("client-2", scenario.leader?.process?.machine.name ?? "");
        link.bytesPerMs = 12;
        await scenario.sleep(4 * SECOND_MS);
        const before = flood.acknowledged;
        await scenario.sleep(4 * SECOND_MS);
        const [backlog, rate] = [flood.backlog, (flood.acknowledged - before) / 4];
        // The buffer holds 1,000 records, and each fast link passes 240 per second.
        assert.ok(backlog <= 250 && rate >= rateMin, JSON.stringify({ backlog, rate }));
        link.bytesPerMs = BYTES_PER_MS;
        isStopped = true;
        await sending;
      },
      { partitions },
    ));
}

test("partitions that do not answer stop the others only when they have filled the send buffer, and a failover loses nothing", () =>
  Scenario.run(async (scenario) => {
    const flood = await Flood.connect(scenario, { keepaliveTimeMs: 60_000 });
    let isStopped = false;
    let keys = 0;
    const sending = flood.send(
      flood.values(() => isStopped),
      () => String(keys++),
    );
    await scenario.sleep(5 * SECOND_MS);
    const [, silent] = scenario.brokers;
    scenario.network.faults.loseResponses([silent?.process?.machine.name ?? ""], ["client-2"]);
    const before = flood.acknowledged;
    await scenario.sleep(5 * SECOND_MS);
    // A third of the records fills the buffer of 1,000 records.
    assert.ok(
      keys - flood.acknowledged >= 950 && flood.acknowledged - before >= 1_500,
      `${flood.acknowledged - before} records`,
    );
    silent?.process?.die();
    await scenario.until(() => flood.acknowledged - before >= 4_000, 15 * SECOND_MS);
    isStopped = true;
    await sending;
    assert.equal(flood.acknowledged, keys);
  }, SIX));
