import { crc32 } from "node:zlib";
import type { ReplicaSetId } from "../../../../src/base/ids.ts";
import type { PartitionState } from "../../../../src/core/broker/partition/partition-state.ts";
import { partitionFolder } from "../../../../src/core/broker/tiers/objects/object-names.ts";
import { DISPUTED } from "../../../../src/core/broker/tiers/owner/claims.ts";
import type { MetadataMachine } from "../../../../src/core/cluster/metadata/metadata-machine.ts";
import type { TopicInfo } from "../../../../src/core/cluster/view.ts";
import type { Replica } from "../../../../src/core/replica/replica-ports.ts";
import { StoredPartition } from "../../checkers/tiers/stored-partition.ts";
import { type Problem, Violation } from "../../checkers/violation.ts";
import type { World } from "../../kernel/world.ts";
import { SimStore } from "./sim-store.ts";
import { COLLECT_AFTER_MS, type TiersPlan } from "./tiers-plan.ts";

interface TierObserverOptions {
  readonly world: World;
  readonly plan: TiersPlan;
  readonly onViolation: (violation: Violation) => void;
}

interface Observed {
  readonly name: string;
  readonly folder: string;
  readonly stored: StoredPartition;
  topic: TopicInfo;
}

const PARTITION_KEY = /^(?:topics|manifests)\/([^/]+)\/(\d+)\//;

/** Owns the store of a run, and checks it whenever it, the state of a partition or the start of a log changes. */
export class TierObserver {
  readonly store: SimStore;
  readonly figures: Record<string, number> = {};
  readonly #options: TierObserverOptions;
  /** The partitions of the existing topics. */
  readonly #partitions = new Map<ReplicaSetId, Observed>();
  /** By topic id. */
  readonly #deletedMs = new Map<string, number>();
  /** The cluster forgets a deleted topic after `tiering.collectAfterMs`, so these later writes may stay. */
  readonly #overdue = new Set<string>();
  /** Of all keys that were ever written. */
  readonly #checksums = new Map<string, number>();

  constructor(options: TierObserverOptions) {
    this.#options = options;
    this.store = new SimStore({
      ...options,
      count: (what) => this.count(what),
      changed: (key) => this.#storeChanged(key),
    });
  }

  count(what: string): void {
    this.figures[what] = (this.figures[what] ?? 0) + 1;
  }

  observeMetadata(machine: MetadataMachine): void {
    machine.watch(() => {
      for (const topic of machine.state.sections.topics.all.values())
        if (!this.#deletedMs.has(topic.topicId)) this.#learn(topic);
      for (const [id, { topic }] of this.#partitions) {
        if (!machine.state.isDeleted(id)) continue;
        this.#partitions.delete(id);
        this.#deletedMs.set(topic.topicId, this.#options.world.nowMs);
      }
    });
  }

  observePartition(id: ReplicaSetId, machine: PartitionState): void {
    const apply = machine.apply.bind(machine);
    machine.apply = (frame) => {
      apply(frame);
      const observed = this.#partitions.get(id);
      if (observed !== undefined) this.#report(observed.name, observed.stored.applied(frame, machine));
    };
  }

  observeReplica({ replicaSetId, log }: Replica): void {
    const observed = this.#partitions.get(replicaSetId);
    if (observed !== undefined) this.#report(observed.name, observed.stored.dropped(log.logStart.index));
  }

  /**
   * What must happen after the faults, in order. Each partition and key must pass once, because retention starts
   * further rounds all the time.
   */
  *goals(): Iterable<readonly [claim: string, obstacles: () => string[]]> {
    const ends = new Map([...this.#partitions.values()].map(({ stored }) => [stored, stored.endOffset]));
    yield [
      "uploads catch up",
      this.#untilEach(({ topic, stored }) =>
        stored.whyBehind(topic.settings.tiered === true ? (ends.get(stored) ?? 0) : 0),
      ),
    ];
    yield ["the state of the store is small", this.#untilEach(({ stored }) => stored.whyLarge())];
    yield ["late requests arrive", () => (this.#options.world.nowMs > this.store.quietMs ? [] : ["one is on its way"])];
    let unnamed = [...this.store.objects.keys()].filter((key) => PARTITION_KEY.test(key) && !this.#overdue.has(key));
    const orphans = (): string[] => {
      const named = new Set([...this.#partitions.values()].flatMap(({ stored }) => stored.keys));
      unnamed = unnamed.filter((key) => this.store.objects.has(key) && !named.has(key));
      return unnamed;
    };
    yield ["no orphan is left", orphans];
  }

  #untilEach(why: (observed: Observed) => string | undefined): () => string[] {
    let left = [...this.#partitions];
    return () => {
      left = left.filter(([id, observed]) => this.#partitions.has(id) && why(observed) !== undefined);
      return left.map(([, observed]) => `${observed.name}: ${why(observed)}`);
    };
  }

  #learn(topic: TopicInfo): void {
    for (const { replicaSetId, partition } of topic.assignments) {
      const [known, folder, name] = [
        this.#partitions.get(replicaSetId),
        partitionFolder(topic.topicId, partition),
        `${topic.name}/${partition}`,
      ];
      if (known === undefined)
        this.#partitions.set(replicaSetId, {
          name,
          folder,
          topic,
          stored: new StoredPartition(folder, this.store.objects),
        });
      else if (topic.version > known.topic.version) known.topic = topic;
    }
  }

  #storeChanged(key: string): void {
    if (key.includes(`_${DISPUTED}_`))
      this.#report(key, {
        invariant: "a cluster without a copy keeps its claim",
        expected: "no dispute",
        actual: "a leader has ended the claim",
      });
    const [, topicId, partition] = PARTITION_KEY.exec(key) ?? [];
    if (topicId === undefined) return;
    // Half of the time, because a clock may be fast.
    if (this.#options.world.nowMs > (this.#deletedMs.get(topicId) ?? Number.POSITIVE_INFINITY) + COLLECT_AFTER_MS / 2)
      this.#overdue.add(key);
    const content = this.store.objects.get(key);
    const observed = this.#partitions
      .values()
      .find(({ folder }) => folder === partitionFolder(topicId, Number(partition)));
    if (content !== undefined) this.#written(key, crc32(content));
    else this.count(observed === undefined ? "deletions for deleted topics" : "deletions");
    if (observed !== undefined && (content === undefined || key.endsWith(".manifest")))
      this.#report(observed.name, observed.stored.storeChanged());
  }

  #written(key: string, checksum: number): void {
    const first = this.#checksums.getOrInsert(key, checksum);
    if (first !== checksum)
      this.#report(key, {
        invariant: "no key gets two contents",
        expected: `checksum ${first}`,
        actual: `checksum ${checksum}`,
      });
    if (key.endsWith(".log")) this.count("objects");
    if (key.endsWith(".page")) this.count("pages");
  }

  #report(subject: string, problem: Problem | undefined): void {
    if (problem !== undefined) this.#options.onViolation(new Violation({ ...problem, subject, evidence: [] }));
  }
}
