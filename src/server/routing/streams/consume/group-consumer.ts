import { QuireError, type Reason } from "../../../../base/errors.ts";
import { offset as toOffset } from "../../../../base/ids.ts";
import type { Owned } from "../../../../core/broker/groups/member-session.ts";
import type { TopicPartition } from "../../../../core/cluster/view.ts";
import type { GroupEntry } from "../../enter-group.ts";
import { commitOffsets, committedOffsets } from "../../group-offsets.ts";
import type { CommitResult, GroupOffset } from "../../request-types.ts";
import type { Routing } from "../../routing.ts";
import { isMissing } from "../../topic-lookup.ts";
import { consumeLimits } from "./consume-limits.ts";
import { ConsumedPartition, type ConsumePosition } from "./consumed-partition.ts";
import { LeaderRequests } from "./leader-requests.ts";
import type { RecordWindow } from "./record-window.ts";
import { type MemberEvents, RelayedMember } from "./relayed-member.ts";

export interface ConsumerPlan {
  readonly entry: GroupEntry;
  /** The partitions that the client has from its previous stream. */
  readonly held: readonly { readonly processed: ConsumePosition; readonly nextOffset: number }[];
  readonly drainTimeoutMs: number;
  readonly partitionRecordsMax: number;
}

/** The lists of `ConsumeResponse` in group.proto. */
export type Notice = "lost" | "revoked" | "assigned" | "committed";

export interface ConsumerClient {
  readonly address: string;
  readonly window: RecordWindow;
  /** Called for each coordinator that accepts the member. */
  entered(): void;
  tell(notice: Notice, position: ConsumePosition): void;
  /** Begins to send the records from `partition.next` on. */
  read(partition: ConsumedPartition): ConsumedPartition["reader"];
  fail(error: QuireError): void;
}

/** The refusals of a leader after which the member no longer has the partition. */
const NOT_OWNED: ReadonlySet<Reason> = new Set(["STALE_GENERATION", "PARTITION_NOT_OWNED", "GROUP_NOT_FOUND"]);

const keyOf = ({ topic, partition }: TopicPartition): string => `${topic}/${partition}`;

/** The consumer that this broker runs for a client. It moves each partition through its phases. */
export class GroupConsumer implements MemberEvents {
  readonly #routing: Routing;
  readonly #plan: ConsumerPlan;
  readonly #client: ConsumerClient;
  readonly #partitions = new Map<string, ConsumedPartition>();
  readonly #claims: LeaderRequests<GroupOffset>;
  readonly #commits: LeaderRequests<CommitResult>;
  readonly #member: RelayedMember;
  #assignment = new Map<string, Owned>();
  #hasBegun = false;
  #isStopping = false;
  #emptied = (): void => {};

  constructor(routing: Routing, plan: ConsumerPlan, client: ConsumerClient) {
    this.#routing = routing;
    this.#plan = plan;
    this.#client = client;
    const { group, member } = plan.entry;
    const { memberId } = member;
    const refused = (partition: ConsumedPartition, error: QuireError): void => this.#refused(partition, error);
    this.#claims = new LeaderRequests(routing, {
      isNeeded: ({ phase }) => phase === "claiming",
      send: (partitions, context) => {
        const queries = partitions.map(({ owned: { topic, partition, generation } }) => ({
          group,
          topic,
          partition,
          owner: { memberId, generation },
        }));
        return committedOffsets(routing, queries, context);
      },
      answered: (partition, answer) => this.#claimed(partition, answer),
      refused,
    });
    this.#commits = new LeaderRequests(routing, {
      isNeeded: ({ phase, isCommitted }) => phase !== "ended" && !isCommitted,
      send: (partitions, context) => {
        const commits = partitions.map((partition) => ({
          ...partition.owned,
          offset: toOffset(partition.processed),
          group,
          memberId,
        }));
        return commitOffsets(routing, commits, context);
      },
      answered: (partition, { offset }) => {
        partition.committed = offset;
        client.tell("committed", partition.at(offset));
        this.advanced(partition);
      },
      refused,
    });
    for (const { processed, nextOffset } of plan.held) {
      const partition = this.#add(processed);
      partition.isKnown = true;
      partition.sent(processed.offset, nextOffset, 0);
    }
    this.#member = new RelayedMember(routing, { entry: plan.entry, address: client.address }, this);
  }

  /** Notes that the client has processed the records before a position. With `isRelease`, it has dropped the others. */
  report(position: ConsumePosition, { isRelease }: { readonly isRelease: boolean }): void {
    const partition = this.#partitions.get(keyOf(position));
    if (partition?.owned.generation !== position.generation) return;
    partition.report(position.offset);
    if (isRelease && partition.phase === "draining") this.#commitLast(partition);
    else this.advanced(partition);
  }

  /** Continues after the offsets of a partition have changed. */
  advanced(partition: ConsumedPartition): void {
    const { phase, window, failure } = partition;
    if (phase === "draining" && window.isEmpty) this.#commitLast(partition);
    else if (phase === "committing" && partition.isCommitted) this.#end(partition);
    else if (phase === "reading" && failure !== undefined && window.isEmpty) this.#client.fail(failure);
    else this.#commits.add(partition, { isUrgent: phase === "committing" });
  }

  /**
   * Commits the reported offsets within `commitMs`, and then leaves the group if `leaveMs` is set. Resolves with the
   * reason why an offset is not committed, if there is one. Call it once.
   */
  async stop({ commitMs, leaveMs }: StopOptions): Promise<QuireError | undefined> {
    this.#isStopping = true;
    if (leaveMs === undefined) {
      // The client keeps its partitions for its next stream, which also repeats a commit that fails here. Neither the
      // coordinator nor the client may take them for released.
      this.#member.close();
      for (const partition of this.#partitions.values()) partition.isKnown = false;
    }
    for (const partition of [...this.#partitions.values()]) this.#commitLast(partition);
    if (this.#partitions.size > 0) {
      await new Promise<void>((resolve) => {
        const timer = this.#routing.clock.after(commitMs, resolve);
        this.#emptied = () => {
          timer.cancel();
          resolve();
        };
      });
    }
    const error = this.#partitions.size === 0 ? undefined : (this.#commits.lastError ?? notCommitted(commitMs));
    for (const partition of [...this.#partitions.values()]) this.#end(partition);
    this.#claims.close();
    this.#commits.close();
    if (leaveMs !== undefined) await this.#member.leave(leaveMs);
    return error;
  }

  holding(): readonly Owned[] {
    return [...this.#partitions.values()].map(({ owned }) => owned);
  }

  entered(hasBegun: boolean): void {
    this.#hasBegun = hasBegun;
    this.#client.entered();
  }

  assigned(partitions: readonly Owned[]): void {
    if (this.#isStopping) return;
    this.#assignment = new Map(partitions.map((owned) => [keyOf(owned), owned]));
    for (const [key, partition] of [...this.#partitions]) {
      const assigned = this.#assignment.get(key);
      if (assigned === undefined) this.#revoke(partition);
      else if (assigned.generation !== partition.owned.generation) this.#end(partition);
    }
    for (const [key, owned] of this.#assignment)
      this.#claims.add(this.#partitions.get(key) ?? this.#add(owned), { isUrgent: true });
  }

  expired(): void {
    this.#assignment.clear();
    for (const partition of [...this.#partitions.values()]) this.#end(partition);
  }

  failed(error: QuireError): void {
    this.#client.fail(error);
  }

  #add(owned: Owned): ConsumedPartition {
    const partition = new ConsumedPartition(owned, this.#client.window, this.#plan.partitionRecordsMax);
    this.#partitions.set(keyOf(owned), partition);
    return partition;
  }

  #claimed(partition: ConsumedPartition, { offset, logStartOffset, readableOffset }: GroupOffset): void {
    if (partition.phase !== "claiming") return;
    const isOwner = this.#isOwner(partition);
    // Until this broker's view has the assignment, it may know another topic of this name. The claim is repeated.
    if (isOwner === undefined) return;
    if (!isOwner) return this.#end(partition);
    // After the group has begun, a partition without an offset was created later, and is read from its first record.
    const beginsAtEnd = offset === undefined && this.#plan.entry.begin?.kind === "latest" && !this.#hasBegun;
    const start = offset ?? (partition.isKnown ? 0 : beginsAtEnd ? readableOffset : logStartOffset);
    // Even an end at offset 0 must be committed, because the next owner would begin at a later end.
    partition.committed = Math.max(partition.committed, offset ?? 0) - (beginsAtEnd && start === 0 ? 1 : 0);
    partition.report(start);
    partition.next = Math.max(partition.next, start);
    partition.phase = "reading";
    partition.isKnown = true;
    this.#client.tell("assigned", partition.at(partition.processed));
    partition.reader = this.#client.read(partition);
    this.advanced(partition);
  }

  #refused(partition: ConsumedPartition, error: QuireError): void {
    if (NOT_OWNED.has(error.reason)) this.#end(partition);
    else if (!isMissing(error)) this.#client.fail(error);
    // A view that is behind may lack a new partition. The request is repeated then, because the assignment is not.
    else if (this.#isOwner(partition) === false) this.#end(partition);
  }

  /** Whether the member owns a partition in this broker's view. Undefined if the view is older than the assignment. */
  #isOwner({ owned }: ConsumedPartition): boolean | undefined {
    const { view, groups } = this.#routing;
    if (!view.ready || groups.newestGeneration < owned.generation) return undefined;
    const found = view.partition(owned);
    const owner = found && groups.group(this.#plan.entry.group)?.owners.get(found.replicaSetId);
    return owner?.generation === owned.generation;
  }

  #revoke(partition: ConsumedPartition): void {
    if (partition.phase !== "claiming" && partition.phase !== "reading") return;
    if (!partition.isKnown || this.#isOwner(partition) === false) return this.#end(partition);
    this.#enterPhase(partition, "draining");
    partition.timer = this.#routing.clock.after(this.#plan.drainTimeoutMs, () => {
      this.#tellLost(partition);
      this.#commitLast(partition);
    });
    this.#client.tell("revoked", partition.at(partition.sentEnd));
    this.advanced(partition);
  }

  #commitLast(partition: ConsumedPartition): void {
    this.#enterPhase(partition, "committing");
    partition.dropUnreported();
    if (!this.#isStopping)
      partition.timer = this.#routing.clock.after(consumeLimits.lastCommitMs, () => this.#end(partition));
    this.advanced(partition);
  }

  #end(partition: ConsumedPartition): void {
    const key = keyOf(partition.owned);
    const wasReleased = partition.phase === "committing";
    this.#enterPhase(partition, "ended");
    partition.dropUnreported();
    if (!wasReleased || !partition.isCommitted) this.#tellLost(partition);
    this.#partitions.delete(key);
    if (this.#isStopping) return this.#partitions.size === 0 ? this.#emptied() : undefined;
    this.#member.report();
    // The coordinator may take a revocation back. After a refusal, the partition waits for the next assignment.
    const again = wasReleased ? this.#assignment.get(key) : undefined;
    if (again !== undefined) this.#claims.add(this.#add(again), { isUrgent: true });
  }

  #tellLost(partition: ConsumedPartition): void {
    if (partition.isKnown) this.#client.tell("lost", partition.at(partition.processed));
    partition.isKnown = false;
  }

  #enterPhase(partition: ConsumedPartition, phase: "draining" | "committing" | "ended"): void {
    partition.phase = phase;
    partition.timer?.cancel();
    partition.reader?.close();
    partition.reader = undefined;
  }
}

export interface StopOptions {
  readonly commitMs: number;
  readonly leaveMs: number | undefined;
}

const notCommitted = (timeoutMs: number): QuireError =>
  new QuireError(
    "WRITE_OUTCOME_UNKNOWN",
    `the last offsets were not confirmed within ${timeoutMs} ms; the next owner may get their records again`,
    { details: { timeoutMs } },
  );
