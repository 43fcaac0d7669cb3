import { Slots } from "../../base/algorithms/slots.ts";
import { sumOf } from "../../base/algorithms/sum-of.ts";
import { QuireError } from "../../base/errors.ts";
import type { ScopedName } from "../../base/queues/served-queue.ts";
import { shown } from "../../base/shown.ts";
import { titleOf } from "../../base/topics/display-name.ts";
import { pause } from "../../base/waiting.ts";
import type { QueueDescription, TopicDescription } from "../../client/index.ts";
import { FinishedJobsReader } from "./finished-jobs.ts";
import { GroupMirror } from "./group-mirror.ts";
import { at, attempt, type MirrorContext, sideError } from "./mirror-context.ts";
import type { SourceTopic } from "./mirror-source.ts";
import { mirrorQueues } from "./queue-mirror.ts";
import { RuleMirror } from "./rule-mirror.ts";
import { ShareMirror } from "./share-mirror.ts";
import { createCopy } from "./target-topic.ts";
import { TopicMirror } from "./topic-mirror.ts";

/** A range usually has 1 MiB, and at most 3 MiB or one large batch. */
const RANGES_MAX = 32;
const TASKS_MAX = 8;
const CAUGHT_UP_CHECK_MS = 50;
/** The age below which an empty topic may be a copy that its mirror has not marked yet. */
const UNMARKED_MS_MAX = 30_000;

/** The queue would expire, drop and dead-letter the copied messages a second time. */
const belongsToAmqpQueue = (topic: string, { vhost, name }: ScopedName): QuireError =>
  new QuireError(
    "NOT_A_COPY",
    `${topic} in the target belongs to the AMQP queue ${shown(name)} in ${shown(vhost)}. ` +
      "After a failover, stop this mirror; otherwise delete that queue, or use --prefix",
  );

export type MirrorOptions = Omit<MirrorContext, "finishedInTarget" | "ranges" | "tasks" | "copied">;

/**
 * Keeps the chosen topics of the target like those of the source. Records are copied all the time, everything else when
 * the caller asks for it.
 */
export class Mirror {
  readonly context: MirrorContext;
  /** By their names in the source. */
  readonly topics = new Map<string, TopicMirror>();
  readonly #groups: readonly GroupMirror[];
  readonly #shares: ShareMirror;
  readonly #rules: RuleMirror;
  /** Whether the groups have not been copied since the start, or since a topic or partition was found. */
  #hasNewTopics = true;
  #queues: readonly QueueDescription[] = [];
  /** The ids of source topics that are copies of topics in the target, with the ids of these. */
  readonly #loops = new Map<string, string>();
  /** The ids of the empty topics that the previous round has postponed. */
  #postponed = new Set<string>();

  constructor(options: MirrorOptions) {
    const jobs = new FinishedJobsReader(options.target);
    this.context = {
      ...options,
      finishedInTarget: (place, from, choice) => jobs.read(place, from, choice),
      ranges: new Slots(RANGES_MAX),
      tasks: new Slots(TASKS_MAX),
      copied: { records: 0, bytes: 0 },
    };
    const { groups, kafkaGroups } = options.source;
    this.#groups = [
      new GroupMirror(this.context, groups, "group"),
      ...(kafkaGroups ? [new GroupMirror(this.context, kafkaGroups, "Kafka group")] : []),
    ];
    this.#shares = new ShareMirror(this.context);
    this.#rules = new RuleMirror(this.context);
  }

  /** Whether chosen topics still lack their copies, partitions or groups. The lag does not cover these. */
  get isPreparing(): boolean {
    return this.#hasNewTopics || this.#postponed.size > 0 || this.topics.values().some((each) => each.lacksPartitions);
  }

  get groupCount(): number {
    return sumOf(this.#groups, ({ count }) => count) + this.#queues.length;
  }

  /**
   * Finds new and deleted topics, new partitions and changed settings.
   *
   * @param isLast whether no later round follows, so that no topic may be postponed
   * @throws QuireError if the topics of a cluster cannot be listed
   */
  async followTopics(isLast = false): Promise<void> {
    const { source, target, choice, findings } = this.context;
    const [all, targets] = await Promise.all([
      at("source", source.topics(choice.hasTopic)),
      at("target", target.topics()),
    ]);
    const chosen = new Map(all.map((topic) => [topic.name, topic]));
    for (const [name, mirror] of this.topics) {
      if (chosen.has(name)) continue;
      this.#drop(mirror);
      findings.notice(name, `was deleted in the source; its copy ${mirror.copy.name} stays in the target`);
    }
    findings.nameTopics(all);
    // The subjects of topics are their names. All others contain a space or a slash.
    findings.forget((subject) => !/[ /]/.test(subject) && !chosen.has(subject) && !choice.named.includes(subject));
    for (const name of choice.named.filter((named) => !chosen.has(named))) {
      findings.problem(
        name,
        new QuireError("TOPIC_NOT_FOUND", "the source has no topic with this name that the user may see"),
      );
    }
    this.#hasNewTopics ||= all.some((topic) => this.#isNew(topic));
    const postponed = this.#postponed;
    this.#postponed = new Set();
    const round = {
      byName: new Map(targets.map((topic) => [topic.name, topic])),
      byId: new Map(targets.map((topic) => [topic.topicId, topic])),
      mayPostpone: (topicId: string): boolean => !isLast && !postponed.has(topicId),
    };
    await Promise.all(
      [...chosen.values()].map((topic) => attempt(this.context, topic.name, () => this.#follow(topic, round))),
    );
  }

  /** Copies the positions of groups, and the access rules. */
  async followGroups(): Promise<void> {
    // A changed share configuration changes queue groups, whose own settings must win.
    const shares = this.#shares.round(this.#queues.flatMap(({ group, shareGroup }) => (shareGroup ? group : [])));
    await Promise.all([
      ...this.#groups.map((groups) => groups.round(this.topics)),
      shares.then(() => this.followQueues()),
      this.#rules.round(),
    ]);
    this.#hasNewTopics = false;
  }

  /** Tells of the state that stays in the source. */
  async nameLeftOut(): Promise<void> {
    const { source, choice, findings } = this.context;
    for (const text of await source.leftOut(choice)) findings.notice("not copied", text);
  }

  /** Copies only the queue groups. */
  async followQueues(): Promise<void> {
    this.#queues = (await mirrorQueues(this.context, this.topics, this.#queues)) ?? this.#queues;
  }

  /**
   * Updates the lag of partitions that wait for the target or for a slot, and therefore do not read. Their own problems
   * tell of a source that fails.
   */
  async lookAtSources(): Promise<void> {
    for (const { partitions, isRunning } of this.topics.values()) {
      if (isRunning)
        await Promise.allSettled(partitions.filter(({ lag }) => lag > 0).map((partition) => partition.look()));
    }
  }

  /**
   * Resolves when every record that was acknowledged before the call is copied, except in partitions with a problem.
   * Waits for transactions that are open, because they may commit.
   */
  async untilCaughtUp(signal: AbortSignal): Promise<void> {
    const { source, clock, findings } = this.context;
    const goals: Goal[] = [];
    const addGoals = async (mirror: TopicMirror): Promise<void> => {
      for (const [partition, end] of await at("source", source.endOffsets(mirror.source.name)))
        goals.push({ mirror, partition, end });
    };
    const running = [...this.topics.values()].filter(({ isRunning }) => isRunning);
    await Promise.all(
      running.map((mirror) => attempt(this.context, `end of ${mirror.source.name}`, () => addGoals(mirror))),
    );
    const isMissed = ({ mirror, partition, end }: Goal): boolean =>
      mirror.isRunning && (mirror.partitions[partition]?.writer.endOffset ?? 0) < end;
    const isWorking = ({ mirror, partition }: Goal): boolean =>
      partition < mirror.partitions.length && !findings.has(`${mirror.source.name}/${partition}`);
    const mayGrow = ({ hasSteps, source: { name }, partitions }: TopicMirror): boolean =>
      hasSteps && !findings.has(name) && partitions.every((_, partition) => !findings.has(`${name}/${partition}`));
    while (!signal.aborted && (running.some(mayGrow) || goals.some((goal) => isMissed(goal) && isWorking(goal)))) {
      await pause(clock, CAUGHT_UP_CHECK_MS, signal);
      for (const mirror of running.filter(mayGrow))
        await attempt(this.context, mirror.source.name, () => mirror.addPartitions());
    }
    // The problem of a partition may pass before the command ends, and the copy would then seem complete.
    for (const { mirror, partition, end } of goals.filter(isMissed)) {
      findings.problem(
        `end of ${mirror.source.name}`,
        new QuireError("NOT_READY", `partition ${partition} was not copied up to offset ${end}`),
      );
    }
  }

  /** Ends the copying. Requests in progress end when the clients are closed. */
  stop(): void {
    this.context.findings.close();
    for (const mirror of this.topics.values()) mirror.stop();
  }

  #isNew({ name, topicId, partitions }: SourceTopic): boolean {
    const mirror = this.topics.get(name);
    return !this.#loops.has(topicId) && (mirror?.source.topicId !== topicId || mirror.partitions.length < partitions);
  }

  async #follow(source: SourceTopic, round: Round): Promise<void> {
    if (source.error !== undefined) throw sideError("source", source.error);
    const { target, choice } = this.context;
    const copyName = choice.prefix + source.name;
    let copy = round.byName.get(copyName);
    let mirror = this.topics.get(source.name);
    if (copy?.amqpQueue !== undefined) {
      if (mirror !== undefined) this.#drop(mirror);
      throw belongsToAmqpQueue(copyName, copy.amqpQueue);
    }
    for (const notice of source.notices ?? []) this.context.findings.notice(source.name, notice);
    if (
      mirror === undefined ||
      copy === undefined ||
      mirror.source.topicId !== source.topicId ||
      mirror.copy.topicId !== copy.topicId
    ) {
      if (mirror !== undefined) this.#drop(mirror);
      this.#hasNewTopics ||= mirror !== undefined;
      const origins = await this.#originsOf(source, round);
      if (origins === undefined) return;
      copy ??= await createCopy(this.context, source, target.topic(copyName));
      mirror = new TopicMirror(this.context, source, copy, origins);
      this.topics.set(source.name, mirror);
    }
    await mirror.follow(source, copy, { isNew: !round.byName.has(copyName) });
  }

  /**
   * Returns the origins of a source topic, or undefined if it must not be copied: it came from the target, or it is too
   * new to tell.
   */
  async #originsOf(
    { name, topicId, createdMs }: SourceTopic,
    { byId, mayPostpone }: Round,
  ): Promise<readonly string[] | undefined> {
    const { source, choice, findings, clock } = this.context;
    if (byId.has(this.#loops.get(topicId) ?? "")) return undefined;
    const { origins, endOffset } = await at(
      "source",
      source.read({ topic: name, topicId, partition: 0 }, 0, { bytesMax: 0 }),
    );
    // Only a pattern can match the copies of copies for ever.
    if (choice.named.includes(name)) return origins;
    const original = origins.map((id) => byId.get(id)).find((topic) => topic !== undefined);
    if (original !== undefined) {
      this.#loops.set(topicId, original.topicId);
      const title = original.display?.vhost ? titleOf({ ...original, topic: original.name }) : original.name;
      findings.notice(
        name,
        `is left out, because it is a copy of ${title} in the target, and its records would go round in a loop`,
      );
      return undefined;
    }
    if (origins.length > 0 || endOffset > 0 || clock.wallMs() - createdMs > UNMARKED_MS_MAX || !mayPostpone(topicId))
      return origins;
    this.#postponed.add(topicId);
    return undefined;
  }

  #drop(mirror: TopicMirror): void {
    mirror.stop();
    this.topics.delete(mirror.source.name);
  }
}

/** The offset up to which a partition must be copied. */
interface Goal {
  readonly mirror: TopicMirror;
  readonly partition: number;
  readonly end: number;
}

interface Round {
  /** The topics of the target. */
  readonly byName: ReadonlyMap<string, TopicDescription>;
  readonly byId: ReadonlyMap<string, TopicDescription>;
  mayPostpone(topicId: string): boolean;
}
