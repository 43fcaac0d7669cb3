import { gzipSync } from "node:zlib";
import { nodeId, offset } from "../../../../src/base/ids.ts";
import { MIB } from "../../../../src/base/limits.ts";
import { noOpMetrics, silentLogger } from "../../../../src/base/ports.ts";
import { EntryKind } from "../../../../src/base/records/entry-kind.ts";
import { Compression, plainHeader } from "../../../../src/base/records/record-batch.ts";
import { Scheduler } from "../../../../src/base/scheduler/scheduler.ts";
import { systemRandom } from "../../../../src/base/system-ports.ts";
import { Compactor, type CompactorOptions } from "../../../../src/core/broker/compaction/compactor.ts";
import { LocalDataPlane } from "../../../../src/core/broker/data-plane.ts";
import { RetentionJob } from "../../../../src/core/broker/retention/retention-job.ts";
import type { TopicSettings } from "../../../../src/core/cluster/view.ts";
import type { LocalReplica } from "../../../../src/core/replica/replica.ts";
import type { Proposal } from "../../../../src/core/replica/replica-ports.ts";
import { recordCodec } from "../../../../src/node/record-codec.ts";
import { RecordsCursor, RecordsEncoder } from "../../../../src/wire/codecs/records-codec.ts";
import { settle } from "../../../support/fake-clock.ts";
import { FakeGroupsView } from "../../../support/fake-groups-view.ts";
import { FakeView } from "../../../support/fake-view.ts";
import { immediateLane } from "../../../support/immediate-lane.ts";
import { noQueues } from "../../../support/no-queues.ts";
import { ReplicaList } from "../../../support/replica-list.ts";
import { wallTime } from "../../../support/wall-time.ts";
import { proposeTo, ReplicaCluster } from "../../replica/replica-cluster.ts";

export const AT = { topic: "prices", partition: 0 } as const;
const CHECK_MS = 10;
/** After this time, a small partition gets a pass if there is anything to do. */
export const REST_MS = 100 * CHECK_MS;

/** Returns a batch. A record is `key=value`, a tombstone is `key`, and `=value` has no key. */
export function keyedBatch(
  records: readonly string[],
  { timestampMs = 1_000, isCompressed = false } = {},
): Required<Pick<Proposal, "kind" | "batch" | "body">> {
  const encoder = new RecordsEncoder();
  for (const [at, record] of records.entries()) {
    const [key, value] = record.split("=");
    encoder.append(key || undefined, value, at);
  }
  const plain = encoder.take();
  const body = isCompressed ? gzipSync(plain) : plain;
  const header = plainHeader(body, {
    recordCount: records.length,
    baseTimestampMs: timestampMs,
    maxTimestampMs: timestampMs + records.length - 1,
  });
  return {
    kind: EntryKind.records,
    body,
    batch: isCompressed ? { ...header, compression: Compression.gzip, uncompressedBytes: plain.length } : header,
  };
}

/** Three real replicas of a compacted partition with logs in memory, and the data plane of whichever leads. */
export class CompactedCluster {
  readonly replicas = new ReplicaCluster(3, { w: 2, r: 2 });
  readonly clock = this.replicas.clock;
  readonly dataPlane: LocalDataPlane;
  readonly #view = new FakeView(1);
  readonly #topic = this.#view.addTopic(AT.topic);
  readonly #time = wallTime(this.clock);
  #leader: LocalReplica | undefined;

  private constructor() {
    this.dataPlane = new LocalDataPlane({
      scheduler: new Scheduler(this.clock),
      ...noQueues,
      view: this.#view,
      replicaOf: () => this.#leader,
      clock: this.clock,
      time: this.#time,
      hasRoom: () => true,
      hasRoomAt: () => true,
      recordBytesMax: MIB,
      batchBytesMax: 2 * MIB,
      inflightBytesMax: 8 * MIB,
      fetchWaitersMax: 2,
      producerEpoch: () => undefined,
      groups: new FakeGroupsView(),
      metrics: noOpMetrics,
      settings: { producers: { perPartitionMax: 1_000, expireMs: 60_000 } },
    });
  }

  static async start(settings: Partial<TopicSettings> = {}): Promise<CompactedCluster> {
    const cluster = new CompactedCluster();
    cluster.configure({ cleanup: "compact", ...settings });
    for (const id of [1, 2, 3]) await cluster.replicas.start(id);
    cluster.#leader = await cluster.replicas.leader();
    return cluster;
  }

  get leader(): LocalReplica {
    return this.#leader as LocalReplica;
  }

  get topicId(): string {
    return this.#topic.topicId;
  }

  configure(settings: Partial<TopicSettings>): void {
    Object.assign(this.#topic, { settings: { ...this.#topic.settings, ...settings } });
  }

  /** Sets whether the leader's broker has caught up with the cluster metadata. */
  setReady(isReady: boolean): void {
    this.#view.ready = isReady;
  }

  /** Cuts the leader off until another replica leads. */
  async replaceLeader(): Promise<void> {
    const former = this.leader;
    this.replicas.cut(former.replicaId);
    this.#leader = await this.replicas.leader();
    this.replicas.heal();
    await this.replicas.until(
      "the former leader follows",
      () => former.leader?.nodeId === nodeId(this.leader.replicaId),
    );
  }

  async transferTo(replica: LocalReplica): Promise<void> {
    await this.leader.transfer(replica.replicaId);
    await this.replicas.until("the new leader serves", () => replica.serving);
    this.#leader = replica;
  }

  async write(...records: readonly string[]): Promise<void> {
    await this.propose(keyedBatch(records));
  }

  async propose(proposal: Proposal): Promise<void> {
    await proposeTo(this.leader, proposal);
  }

  /** Moves the clock, and runs the passes that are then due. */
  async compact({
    afterMs = REST_MS,
    ...change
  }: Partial<CompactorOptions> & { afterMs?: number } = {}): Promise<void> {
    await this.wait(afterMs);
    await new Compactor({
      replicas: new ReplicaList([this.leader]),
      lane: this.dataPlane.services.scheduler.background("compaction"),
      debt: () => 0,
      view: this.#view,
      queues: { beforeCompaction: async () => undefined },
      pace: this.dataPlane.pace,
      records: recordCodec,
      hasRoom: () => true,
      hasRoomAt: () => true,
      memoryBytes: MIB,
      checkMs: CHECK_MS,
      clock: this.clock,
      time: this.#time,
      random: systemRandom,
      metrics: noOpMetrics,
      logger: silentLogger,
      ...change,
    }).check();
    await settle();
  }

  async expire(): Promise<void> {
    const options = { view: this.#view, clock: this.clock, time: this.#time, logger: silentLogger, periodMs: CHECK_MS };
    const job = new RetentionJob({
      ...options,
      ...{ lane: immediateLane, debt: () => 0, isQueue: () => false },
      replicas: new ReplicaList([this.leader]),
      isMetadataCurrent: () => true,
      expire: (at, parts) => this.dataPlane.expire(at, parts),
      completeSegment: (at) => this.dataPlane.completeSegment(at),
    });
    job.stop();
    await job.run();
  }

  /** Moves only the wall clock, so that no leader times out. */
  async wait(ms: number): Promise<void> {
    this.clock.adjustWallClock(ms);
    await settle();
  }

  /** Returns the records from an offset on, each as `offset:record`. Checks that the batches do not overlap. */
  async read({ from = this.leader.logStartOffset as number, bytesMax = MIB } = {}): Promise<string[]> {
    const records: string[] = [];
    for (let next = from, end = from + 1; next < end;) {
      const fetched = await this.dataPlane.fetch(
        { ...AT, offset: offset(next), bytesMax, bytesMin: 0, waitMsMax: 0, kafkaCompressions: 0 },
        new AbortController().signal,
      );
      for (const frame of fetched.frames) {
        if (frame.baseOffset < next && next > from)
          throw new Error(`the batch at offset ${frame.baseOffset} overlaps the one before it`);
        const cursor = new RecordsCursor(
          frame.batch.compression === Compression.none ? frame.body : await recordCodec.uncompress(frame),
        );
        for (next = frame.baseOffset; cursor.next(); next++) {
          if (next >= from)
            records.push(`${next}:${cursor.key ?? ""}${cursor.value === undefined ? "" : `=${cursor.value}`}`);
        }
      }
      next = fetched.nextOffset;
      end = fetched.readableOffset;
    }
    return records;
  }
}
