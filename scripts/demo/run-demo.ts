import { setTimeout as sleep } from "node:timers/promises";
import { connect, type Reader, type ReceivedRecord, type Topic } from "quiremq";
import { untilClusterComplete } from "../../src/cli/status/until-complete.ts";
import { LocalCluster } from "../../src/tools/local-cluster/local-cluster.ts";
import { Ledger, type ReadLine, type Verdict } from "./ledger.ts";
import { type Acknowledgement, pauseAfter } from "./pauses.ts";

const BROKERS = 3;
const TOPIC = "lines";
const PARTITIONS = 6;
const KEYS = 50;
/** Time between the kill of a broker and its restart. */
const DOWN_MS = 1_000;
const FORM_TIMEOUT_MS = 30_000;
/** Time until the cluster must be complete after a restart. */
const RETURN_TIMEOUT_MS = 60_000;
/** Lines are sent at an even rate, in steps of this length. */
const PACE_MS = 10;

export interface DemoOptions {
  readonly lines: readonly Buffer[];
  /** For the data of the brokers. The caller removes it. */
  readonly folder: string;
  readonly portBase?: number;
  /** Approximate time for sending all lines, so that brokers are killed while lines are sent. */
  readonly sendForMs: number;
  readonly printMessage: (text: string) => void;
}

export interface Kill {
  readonly nodeId: number;
  /** Partitions that the broker led. */
  readonly partitions: readonly number[];
  readonly atLine: number;
  /**
   * The longest pause in the acknowledgements of one of these partitions. Undefined if none acknowledged anything
   * afterwards.
   */
  readonly pauseMs: number | undefined;
}

export interface DemoResult extends Verdict {
  readonly kills: readonly Kill[];
  /** Lines whose send failed. */
  readonly refused: number;
  /** Whether a reader that was active all the time got the same records as one that read at the end. */
  readonly readersAgree: boolean;
  readonly elapsedMs: number;
}

/**
 * Starts a cluster of three brokers and sends every line of a file with a key. After a third of the lines, the leader
 * of a partition is killed. After its return, and two thirds of the lines, another broker is killed. Another client
 * reads the lines during all this.
 */
export async function runDemo(options: DemoOptions): Promise<DemoResult> {
  const startMs = performance.now();
  options.printMessage("Starting three brokers …");
  const cluster = await LocalCluster.start({
    folder: options.folder,
    brokers: BROKERS,
    ...(options.portBase === undefined ? {} : { portBase: options.portBase }),
  });
  try {
    await untilClusterComplete(cluster.addresses, { brokers: BROKERS, timeoutMs: FORM_TIMEOUT_MS });
    await using quire = await connect({ brokers: cluster.addresses, deliveryTimeoutMs: 60_000 });
    const result = await new Demo(options, cluster, quire.topic<Uint8Array>(TOPIC)).run();
    return { ...result, elapsedMs: performance.now() - startMs };
  } finally {
    await cluster.stop();
  }
}

class Demo {
  private readonly ledger = new Ledger();
  private readonly acknowledgements: Acknowledgement[] = [];
  private readonly kills: (Omit<Kill, "pauseMs"> & { readonly killedMs: number; untilMs: number })[] = [];
  private refused = 0;
  private readonly options: DemoOptions;
  private readonly cluster: LocalCluster;
  private readonly topic: Topic<Uint8Array>;

  constructor(options: DemoOptions, cluster: LocalCluster, topic: Topic<Uint8Array>) {
    this.options = options;
    this.cluster = cluster;
    this.topic = topic;
  }

  async run(): Promise<Omit<DemoResult, "elapsedMs">> {
    const { lines, printMessage } = this.options;
    await this.topic.create({ partitions: PARTITIONS, replicas: 3 });
    const liveReader = new LiveReader(this.topic);
    printMessage(`Sending ${lines.length.toLocaleString("en")} lines to ${PARTITIONS} partitions …`);
    const third = Math.floor(lines.length / 3);
    const first = this.sendLines(0, third);
    await first.sent;
    const killed = await this.killLeader(0, third);
    const second = this.sendLines(third, 2 * third);
    // The measurement of pauses ends here, because no lines are sent while the first broker returns.
    await Promise.all([this.endPause(second.settled), this.bringBack(killed)]);
    printMessage("It has returned, and every replica is complete again.");
    const other = await this.killLeader(await this.partitionLedByAnother(killed), 2 * third);
    await this.endPause(this.sendLines(2 * third, lines.length).settled);
    await first.settled;
    await this.bringBack(other);
    return this.compare(liveReader);
  }

  /** Sends lines at an even rate. `sent` resolves when all are sent, `settled` when all are acknowledged or refused. */
  private sendLines(from: number, to: number): { sent: Promise<void>; settled: Promise<void> } {
    const outcomes: Promise<void>[] = [];
    const sent = this.sendEvenly(from, to, (number) => outcomes.push(this.sendLine(number)));
    return { sent, settled: sent.then(() => Promise.all(outcomes)).then(() => {}) };
  }

  private async sendEvenly(from: number, to: number, send: (number: number) => void): Promise<void> {
    const perMs = this.options.lines.length / this.options.sendForMs;
    const startMs = performance.now();
    for (let number = from; number < to;) {
      const due = Math.min(to, from + Math.ceil((performance.now() - startMs) * perMs) + 1);
      while (number < due) {
        send(number);
        number += 1;
      }
      await sleep(PACE_MS);
    }
  }

  private async sendLine(number: number): Promise<void> {
    const bytes = this.options.lines[number] ?? Buffer.alloc(0);
    const key = `key-${number % KEYS}`;
    this.ledger.recordSent({ number, key, bytes });
    try {
      const { partition, offset } = await this.topic.send(bytes, { key, headers: { line: String(number) } });
      this.ledger.recordAcknowledged(number, { partition, offset });
      this.acknowledgements.push({ atMs: performance.now(), partition });
    } catch (thrown) {
      this.refused += 1;
      if (this.refused === 1) this.options.printMessage(`Line ${number} was refused: ${String(thrown)}`);
    }
  }

  private async killLeader(partition: number, atLine: number): Promise<number> {
    const leaders = await this.leaders();
    const nodeId = leaders[partition] ?? 0;
    const partitions = leaders.flatMap((leader, led) => (leader === nodeId ? [led] : []));
    const broker = this.cluster.broker(nodeId);
    broker.signal("SIGKILL");
    this.kills.push({ nodeId, partitions, atLine, killedMs: performance.now(), untilMs: 0 });
    this.options.printMessage(
      `Line ${atLine.toLocaleString("en")}: killed broker ${nodeId} (SIGKILL), ` +
        `leader of partition ${partitions.join(", ")}`,
    );
    await broker.gone();
    return nodeId;
  }

  private async bringBack(nodeId: number): Promise<void> {
    await sleep(DOWN_MS);
    await this.cluster.broker(nodeId).start();
    await untilClusterComplete(this.cluster.addresses, { brokers: BROKERS, timeoutMs: RETURN_TIMEOUT_MS });
  }

  private async endPause(settled: Promise<void>): Promise<void> {
    await settled;
    const kill = this.kills.at(-1);
    if (kill !== undefined) kill.untilMs = performance.now();
  }

  private async partitionLedByAnother(nodeId: number): Promise<number> {
    const leaders = await this.leaders();
    return leaders.findIndex((leader) => leader !== nodeId);
  }

  private async leaders(): Promise<number[]> {
    const partitions = await this.topic.partitions();
    return partitions.map(({ leader }) => leader ?? 0);
  }

  /** Reads all records, and compares them with the acknowledged lines and with the records of the other reader. */
  private async compare(liveReader: LiveReader): Promise<Omit<DemoResult, "elapsedMs">> {
    this.options.printMessage("Reading everything again …");
    const read = await Array.fromAsync(this.topic.read({ from: "earliest", to: "latest" }), readLine);
    const live = await liveReader.until(read.length);
    return {
      ...this.ledger.compare(read),
      kills: this.kills.map(({ killedMs, untilMs, ...kill }) => ({
        ...kill,
        pauseMs: pauseAfter({ killedMs, untilMs, partitions: new Set(kill.partitions) }, this.acknowledgements),
      })),
      refused: this.refused,
      readersAgree: sameRecords(read, live),
    };
  }
}

/** Reads all records from the start of the demonstration on. */
class LiveReader {
  private readonly records: ReadLine[] = [];
  private readonly reader: Reader<Uint8Array>;
  private readonly reading: Promise<void>;
  private failure: unknown;

  constructor(topic: Topic<Uint8Array>) {
    this.reader = topic.read({ from: "earliest" });
    this.reading = this.read().catch((thrown: unknown) => {
      this.failure = thrown;
    });
  }

  /** Resolves to the records when there are `count` of them, or after a timeout. */
  async until(count: number): Promise<readonly ReadLine[]> {
    const deadlineMs = performance.now() + RETURN_TIMEOUT_MS;
    while (this.records.length < count && this.failure === undefined && performance.now() < deadlineMs)
      await sleep(PACE_MS);
    await this.reader.close();
    await this.reading;
    if (this.failure !== undefined) throw this.failure;
    return this.records;
  }

  private async read(): Promise<void> {
    for await (const record of this.reader) this.records.push(readLine(record));
  }
}

function readLine(record: ReceivedRecord<Uint8Array>): ReadLine {
  const line = record.headers.find((header) => header.key === "line");
  return {
    partition: record.partition,
    offset: record.offset,
    number: line === undefined ? -1 : Number(line.value.toString()),
    key: record.key ?? "",
    bytes: record.valueBytes ?? Buffer.alloc(0),
  };
}

/** Compares the order only within each partition, because there is none between partitions. */
function sameRecords(one: readonly ReadLine[], other: readonly ReadLine[]): boolean {
  const inOrder = (read: readonly ReadLine[]): ReadLine[] => read.toSorted((a, b) => a.partition - b.partition);
  const mine = inOrder(one);
  const theirs = inOrder(other);
  return (
    mine.length === theirs.length &&
    mine.every(({ partition, offset, number, bytes }, at) => {
      const that = theirs[at];
      return (
        that !== undefined &&
        that.partition === partition &&
        that.offset === offset &&
        that.number === number &&
        that.bytes.equals(bytes)
      );
    })
  );
}
