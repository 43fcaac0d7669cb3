import { ErrorCode } from "../../../../src/protocols/kafka/protocol/error-codes.ts";
import { OffsetCommitClient } from "../../../../src/protocols/kafka/tools/wire-client/generated/offset-commit.ts";
import { OffsetFetchClient } from "../../../../src/protocols/kafka/tools/wire-client/generated/offset-fetch.ts";
import { TxnOffsetCommitClient } from "../../../../src/protocols/kafka/tools/wire-client/generated/txn-offset-commit.ts";
import type { Place } from "../../../simulation/checkers/ledger/sent.ts";
import type { SocketRoleLife } from "../../../simulation/run/stage/stage.ts";
import { Fetcher, type FetchOptions, type Polled } from "./fetcher.ts";
import { type ClassicHabits, ClassicMembership, type Membership, NewMembership, type Owner } from "./memberships.ts";
import { firstErrorOf, SimKafka } from "./sim-kafka.ts";
import type { Transactor } from "./transactor.ts";

export interface Habits extends Pick<FetchOptions, "readAhead">, Pick<ClassicHabits, "refreshesToAssign"> {
  readonly clientId: string;
  /** Only Java commits the position of a partition in which it has got no record. */
  readonly commitsIdle: boolean;
  /** Absent if it commits after each batch. */
  readonly commitMs?: number;
}

/** The defaults in KafkaJS's consumer/runner.js, Java's `ConsumerCoordinator`, and librdkafka's rdkafka_offset.c. */
export const CLIENTS = {
  kafkajs: { clientId: "kafkajs", readAhead: "none", refreshesToAssign: true, commitsIdle: false },
  java: {
    clientId: "consumer-1",
    readAhead: "one fetch",
    refreshesToAssign: false,
    commitsIdle: true,
    commitMs: 5_000,
  },
  librdkafka: { clientId: "rdkafka", readAhead: "all", refreshesToAssign: false, commitsIdle: false, commitMs: 5_000 },
} as const satisfies Record<string, Habits>;

export interface GroupOptions extends Habits, Pick<FetchOptions, "rack"> {
  readonly groupId: string;
  readonly protocol: ClassicHabits["protocol"] | "new";
  readonly autoCommit: boolean;
  /** `auto.offset.reset`, as the timestamp of ListOffsets. Clients resolve it when they get a partition. */
  readonly reset: number;
  /**
   * Called when a partition gets its position. `isReset`: the group has no offset there. `isForgotten`: the member has
   * lost its session before its first commit, so it starts again like the member of a new group.
   */
  onPosition?(place: Place, how: { readonly isReset: boolean; readonly isForgotten: boolean }): void;
}

/** A member of a group, with `read_committed`. */
export class GroupConsumer implements Owner, Disposable {
  readonly assigned = new Set<number>();
  readonly #kafka: SimKafka;
  readonly #options: GroupOptions;
  readonly #fetcher: Fetcher;
  readonly #membership: Membership;
  /** The partitions with handled records since the last commit. */
  readonly #advanced = new Set<number>();
  #committedMs: number;
  #hasCommitted = false;
  #wasLost = false;

  static async start(life: SocketRoleLife, options: GroupOptions): Promise<GroupConsumer> {
    const kafka = new SimKafka(life, { clientId: options.clientId, metadataAgeMs: life.random.between(1_000, 8_000) });
    await kafka.untilMetadata();
    return new GroupConsumer(kafka, options);
  }

  private constructor(kafka: SimKafka, options: GroupOptions) {
    const { groupId, protocol } = options;
    this.#kafka = kafka;
    this.#options = options;
    this.#committedMs = kafka.nowMs;
    this.#fetcher = new Fetcher(kafka, { ...options, isCommitted: true });
    this.#membership =
      protocol === "new"
        ? new NewMembership(kafka, groupId, this)
        : new ClassicMembership(kafka, groupId, this, { ...options, protocol });
    void this.#membership.sendHeartbeats().catch(kafka.life.stage.onViolation);
  }

  /** Whether it has partitions, and a position in each. */
  get isReading(): boolean {
    return this.assigned.size > 0 && this.assigned.size === this.#fetcher.positions.size;
  }

  /** The program must have handled the records of the last poll. */
  async poll(): Promise<Polled | undefined> {
    const { commitMs } = this.#options;
    if (commitMs === undefined) await this.#commit();
    else if (this.#kafka.nowMs - this.#committedMs >= commitMs) void this.#commit();
    await this.#membership.settle();
    await this.#resolvePositions();
    const polled = this.#membership.hasLapsed ? undefined : await this.#fetcher.poll();
    if (polled === undefined) return undefined;
    this.#advanced.add(polled.position.partition);
    return polled;
  }

  async revoke(partitions: readonly number[], { isLost } = { isLost: false }): Promise<void> {
    this.#wasLost ||= isLost;
    if (partitions.length > 0 && !isLost) await this.#commit();
    for (const partition of partitions)
      for (const owned of [this.assigned, this.#advanced, this.#fetcher.positions]) owned.delete(partition);
  }

  /** Goes back to the committed offsets, as a program must after an abort. */
  rewind(): void {
    this.#fetcher.positions.clear();
  }

  /** Adds the offset after a poll to a transaction. */
  async commitIn(transactor: Transactor, { position, to }: Polled): Promise<boolean> {
    const { groupId } = this.#options;
    if (!(await transactor.addGroup(groupId))) return false;
    const request = { ...transactor.names, ...this.#commitOf([{ ...position, consumed: to }]) };
    const answer = await this.#kafka.toCoordinator(
      { key: groupId },
      transactor.versioned(TxnOffsetCommitClient),
      request,
      firstErrorOf,
    );
    return answer !== undefined && firstErrorOf(answer) === ErrorCode.NONE;
  }

  async leave(): Promise<void> {
    await this.revoke([...this.assigned]);
    await this.#membership.leave();
  }

  [Symbol.dispose](): void {
    this.#kafka[Symbol.dispose]();
  }

  async #commit(): Promise<void> {
    const { groupId, autoCommit, commitsIdle } = this.#options;
    this.#committedMs = this.#kafka.nowMs;
    const due = [...this.#fetcher.positions.values()].filter(
      (each) => commitsIdle || this.#advanced.has(each.partition),
    );
    if (!autoCommit || due.length === 0) return;
    this.#advanced.clear();
    const answer = await this.#kafka.toCoordinator(
      { key: groupId },
      OffsetCommitClient,
      this.#commitOf(due),
      firstErrorOf,
    );
    if (answer !== undefined && firstErrorOf(answer) === ErrorCode.NONE) this.#hasCommitted = true;
    else for (const { partition } of due) if (this.assigned.has(partition)) this.#advanced.add(partition);
  }

  #commitOf(positions: readonly Polled["position"][]) {
    const { memberId, generation } = this.#membership;
    const partitions = positions.map((each) => ({ partitionIndex: each.partition, committedOffset: each.consumed }));
    const topics = [{ name: this.#kafka.topic, partitions }];
    return { groupId: this.#options.groupId, memberId, generationIdOrMemberEpoch: generation, topics };
  }

  async #resolvePositions(): Promise<void> {
    const fetcher = this.#fetcher;
    const { groupId, reset, onPosition } = this.#options;
    const partitionIndexes = [...this.assigned].filter((partition) => !fetcher.positions.has(partition));
    if (partitionIndexes.length === 0) return;
    const request = { groupId, requireStable: true, topics: [{ name: this.#kafka.topic, partitionIndexes }] };
    const answer = await this.#kafka.toCoordinator(
      { key: groupId },
      OffsetFetchClient,
      request,
      (response) => response.errorCode || firstErrorOf(response),
    );
    const resolving = answer?.topics[0]?.partitions.map(async ({ partitionIndex, committedOffset, errorCode }) => {
      if (errorCode !== ErrorCode.NONE) return this.#kafka.expectRetriable("OffsetFetch", errorCode);
      const offset = committedOffset >= 0 ? committedOffset : await fetcher.lookUp(partitionIndex, reset);
      if (offset === undefined) return;
      const isForgotten = this.#wasLost && !this.#hasCommitted;
      const { name, stage } = this.#kafka.life;
      stage.world.log(
        name,
        () => `starts at ${partitionIndex}:${offset}, with the committed offset ${committedOffset}`,
      );
      onPosition?.({ partition: partitionIndex, offset }, { isReset: committedOffset < 0, isForgotten });
      fetcher.seek(partitionIndex, offset);
    });
    await Promise.all(resolving ?? []);
  }
}
