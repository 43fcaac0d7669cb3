import { QuireError } from "../../base/errors.ts";
import { compactionOf } from "../../base/topics/cleanup.ts";
import {
  COMPACTED_WITHOUT_FENCES,
  type GrowthStep,
  growthSteps,
  lacksFences,
  WITHOUT_FENCES,
} from "../../base/topics/growth-steps.ts";
import { isTieringRefused, withoutTiering } from "../../base/topics/tiering.ts";
import type { TopicDescription } from "../../client/index.ts";
import { DetailsMirror } from "./details-mirror.ts";
import { at, hasReason, type MirrorContext } from "./mirror-context.ts";
import type { SourceTopic } from "./mirror-source.ts";
import { PartitionMirror } from "./partition-mirror.ts";
import { changedSettings, checkPrepared, NOT_TIERED } from "./target-topic.ts";

/** The number of partitions that are opened at the same time. */
const OPENED_AT_ONCE = 32;
const KEEP_FENCES = "the target must get the copy's partitions from the mirror";
const NO_FENCES = `the copy has new partitions without their fences, ${WITHOUT_FENCES}; to keep them, ${KEEP_FENCES}`;

/** Copies one topic into one other. If either is deleted and created again, a new object takes over. */
export class TopicMirror {
  readonly source: Pick<SourceTopic, "name" | "topicId" | "amqpQueue">;
  readonly copy: Pick<TopicDescription, "name" | "topicId">;
  /** By partition number. */
  readonly partitions: PartitionMirror[] = [];
  readonly details: DetailsMirror;
  readonly #context: MirrorContext;
  readonly #origins: readonly string[];
  readonly #stop = new AbortController();
  #halted: QuireError | undefined;
  /** The steps that the copy still lacks. */
  #steps: readonly GrowthStep[] = [];
  #sourcePartitions = 0;

  /** The version of the source whose Kafka configurations are copied. */
  #configsVersion: number | undefined;
  /** Keeps every round from repeating a request that the target refuses. */
  #lacksStore = false;

  /** @param origins the origins of the source, if it is a copy itself */
  constructor(context: MirrorContext, source: SourceTopic, copy: TopicDescription, origins: readonly string[]) {
    this.source = source;
    this.copy = copy;
    this.details = new DetailsMirror(context, { topic: copy.name, topicId: copy.topicId });
    this.#context = context;
    this.#origins = [source.topicId, ...origins];
  }

  /** False after `stop`, and when the copy has turned out to be none. */
  get isRunning(): boolean {
    return !this.#stop.signal.aborted;
  }

  /** Whether the source has partitions that are not being copied yet. */
  get lacksPartitions(): boolean {
    return this.isRunning && this.partitions.length < this.#sourcePartitions;
  }

  /** Whether `addPartitions` has steps left. */
  get hasSteps(): boolean {
    return this.isRunning && this.#steps.length > 0;
  }

  /**
   * Begins to copy the partitions that are not copied yet, and updates the copy. It is changed only after its
   * partitions have shown that it is one.
   */
  async follow(source: SourceTopic, copy: TopicDescription, { isNew }: { readonly isNew: boolean }): Promise<void> {
    if (this.#halted !== undefined) throw this.#halted;
    if (copy.partitions > source.partitions && this.partitions.length === 0) {
      throw new QuireError(
        "PARTITION_NOT_FOUND",
        `${copy.name} has ${copy.partitions} partitions in the target and ${source.partitions} in the source, ` +
          "so keys would change their partitions; delete it in the target, or use --prefix",
      );
    }
    const { findings, followsSettings } = this.#context;
    if (this.partitions.length === 0) await checkPrepared(this.#context, source, copy);
    await this.#open(Math.min(source.partitions, copy.partitions));
    this.#sourcePartitions = source.partitions;
    this.#steps = growthSteps(source).filter(({ partitions }) => partitions > copy.partitions);
    const next = this.#steps[0];
    // A step that cannot set fences counts as taken, because `--once` has no later round.
    const partitions =
      next === undefined || next.fences?.length === copy.partitions ? copy.partitions : next.partitions;
    const losesFences = lacksFences({ ...copy, partitions }, source);
    if (losesFences && compactionOf(source.settings) !== undefined) {
      this.#steps = [];
      throw new QuireError("PRECONDITION_FAILED", `${COMPACTED_WITHOUT_FENCES}; ${KEEP_FENCES}`);
    }
    if (losesFences) findings.notice(source.name, NO_FENCES);
    await this.addPartitions();
    if (followsSettings) await this.#followSettings(source, copy);
    if (followsSettings || isNew) await this.#followKafkaConfigs(source);
    // A partition may have found another writer meanwhile.
    if (this.#halted !== undefined) throw this.#halted;
  }

  /**
   * Takes the steps whose parents are copied up to their fences. The source may be lost at any moment, and the groups
   * of the target would then wait for ever for a fence beyond the end of its parent.
   */
  async addPartitions(): Promise<void> {
    for (let [step] = this.#steps; step !== undefined && this.isRunning; [step] = this.#steps) {
      const { partitions, fences = [] } = step;
      if (fences.some((fence, parent) => (this.partitions[parent]?.writer.endOffset ?? 0) < fence)) return;
      // Someone may have added a part of the children to the copy.
      const change = fences.length === this.partitions.length ? step : { partitions };
      await at("target", this.#context.target.topic(this.copy.name).update(change));
      await this.#open(partitions);
      this.#steps = this.#steps.slice(1);
    }
  }

  async #followSettings(source: SourceTopic, copy: TopicDescription): Promise<void> {
    const { target, findings } = this.#context;
    const wanted = this.#lacksStore ? withoutTiering(source.settings) : source.settings;
    const settings = changedSettings(wanted, copy.settings);
    try {
      if (settings !== undefined) await at("target", target.topic(copy.name).update({ settings }));
    } catch (thrown) {
      if (!isTieringRefused(settings, thrown)) throw thrown;
      this.#lacksStore = true;
      findings.notice(source.name, NOT_TIERED);
      await this.#followSettings(source, copy);
    }
  }

  async #followKafkaConfigs({ name, version }: SourceTopic): Promise<void> {
    const { source, target } = this.#context;
    if (source.kafkaConfigs === undefined || version === this.#configsVersion) return;
    const calls = await target.backupCalls();
    const [wanted, present] = await Promise.all([
      at("source", source.kafkaConfigs(name)),
      at("target", calls.kafkaConfigs(this.copy.name)),
    ]);
    const changes = Object.keys({ ...present, ...wanted }).flatMap((config) =>
      wanted[config] === present[config] ? [] : [[config, wanted[config]]],
    );
    if (changes.length > 0) await at("target", calls.setKafkaConfigs(this.copy.name, Object.fromEntries(changes)));
    this.#configsVersion = version;
  }

  stop(): void {
    this.#stop.abort();
    this.#context.findings.forget((subject) => subject.startsWith(`${this.source.name}/`));
  }

  /** Starts the partitions below `count`. None of them starts unless all are copies. */
  async #open(count: number): Promise<void> {
    const opened: PartitionMirror[] = [];
    try {
      for (let first = this.partitions.length; first < count; first += OPENED_AT_ONCE) {
        const numbers = Array.from({ length: Math.min(OPENED_AT_ONCE, count - first) }, (_, i) => first + i);
        opened.push(...(await Promise.all(numbers.map((partition) => this.#openPartition(partition)))));
      }
    } catch (thrown) {
      if (hasReason(thrown, "NOT_A_COPY")) this.#halt(thrown);
      throw this.#halted ?? thrown;
    }
    this.partitions.push(...opened);
    for (const partition of opened) void partition.run();
  }

  async #openPartition(partition: number): Promise<PartitionMirror> {
    const { source, copy } = this;
    const place = { topic: copy.name, topicId: copy.topicId, partition };
    const writer = await at("target", this.#context.target.copier().writer(place, this.#origins));
    const mirror = new PartitionMirror(this.#context, {
      source: { topic: source.name, topicId: source.topicId, partition },
      copy: place,
      writer,
      signal: this.#stop.signal,
      halt: (error) => this.#halt(error),
    });
    await mirror.open();
    return mirror;
  }

  #halt(error: QuireError): void {
    this.#halted ??= this.#explain(error);
    this.stop();
    this.#context.findings.problem(this.source.name, this.#halted);
  }

  #explain(error: QuireError): QuireError {
    const { origin, partition, copiedEndOffset } = error.details;
    if (partition === undefined) return error;
    const remedy = `delete ${this.copy.name} in the target to copy it anew, or copy under another name with --prefix`;
    const where = `${this.copy.name}/${partition} in the target`;
    const why =
      origin === this.source.topicId
        ? `a producer has written to ${where} at offset ${copiedEndOffset}, so the copying has stopped. ` +
          `After a failover, stop this mirror; otherwise ${remedy}`
        : `${where} ${foreignOrigin(origin)}; ${remedy}`;
    return new QuireError("NOT_A_COPY", why, { details: error.details, cause: error });
  }
}

/** Says where the records of a partition come from, if not from the mirror's source. */
function foreignOrigin(origin: unknown): string {
  if (typeof origin !== "string" || origin === "") return "has records of its own";
  // restore-plan.ts gives a restore this prefix.
  if (origin.startsWith("restore-")) return "was restored from a backup, which a mirror cannot continue";
  return (
    `is a copy of another topic (id ${origin}): the source was deleted and created again, ` +
    "or it is in another cluster"
  );
}
