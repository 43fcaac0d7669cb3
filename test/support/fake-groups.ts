/**
 * Consumer groups of a fake cluster, for tests of the client's consumers. All groups have one coordinator, and offsets
 * are kept in a map.
 */
import { QuireError } from "../../src/base/errors.ts";
import type { PartitionWait } from "../../src/base/topics/partition-wait.ts";
import type {
  CommitAnswerMessage,
  CommitOffsetsRequest,
  DescribeGroupResponse,
  FetchOffsetsRequest,
  GroupSummaryMessage,
  JoinRequest,
  JoinRequestEnter,
  ListGroupsRequest,
  ListGroupsResponse,
  OffsetFetchAnswerMessage,
  OwnedPartitionMessage,
  ResetAnswerMessage,
  ResetOffsetsRequest,
  ResetOffsetsResponse,
} from "../../src/wire/generated/messages.ts";
import { AssignmentStrategyCode, GroupStateCode } from "../../src/wire/messages/group-messages.ts";
import type { Init } from "../../src/wire/messages/messages.ts";
import type { Handlers } from "../../src/wire/method.ts";
import type { groupService } from "../../src/wire/services.ts";
import { toServiceError, toStatus } from "../../src/wire/status.ts";
import type { FakeCluster, FakeNode } from "./fake-cluster.ts";

type JoinCall = Parameters<Handlers<typeof groupService>["Join"]>[0];

interface FakeMember {
  readonly enter: JoinRequestEnter;
  /** Undefined after the connection broke. The member is removed at the end of its session timeout. */
  call: JoinCall | undefined;
  /** The partitions that the member has reported as its own. */
  owned: Set<string>;
  /** The version of its newest assignment. */
  version: number;
  heartbeats: number;
  expiry: NodeJS.Timeout | undefined;
}

/** Partitions have names such as `orders/0`. */
interface FakeGroup {
  readonly members: Map<string, FakeMember>;
  readonly owners: Map<string, { readonly memberId: string; readonly generation: number }>;
  readonly offsets: Map<string, { offset?: number; generation: number }>;
  /** The topics whose start offsets are set. */
  readonly startedTopics: Set<string>;
  waits?: ReadonlyMap<string, PartitionWait>;
}

export interface ReceivedCommit {
  /** The broker that received it. */
  readonly nodeId: number;
  readonly memberId: string;
  /** Such as `orders/0`. */
  readonly partition: string;
  readonly generation: number;
  readonly offset: number;
}

export class FakeGroups {
  readonly #cluster: FakeCluster;
  /** The filters that lists and descriptions report, by group. They select nothing. */
  readonly filters = new Map<string, { key: string; separator: string; where: string }>();
  readonly #groups = new Map<string, FakeGroup>();
  readonly commits: ReceivedCommit[] = [];
  /** All requests to join a group. */
  readonly entered: JoinRequestEnter[] = [];
  /** The number of requests to commit offsets. */
  requests = 0;
  /** Records per second, for the descriptions of groups. */
  rate = 0;
  coordinator = 1;
  heartbeatMs = 20;
  /** Whether the coordinator stores the offsets at which a group starts. */
  setsStartOffsets = true;
  /** Returns an error to refuse a commit. May delay the answer. */
  onCommit: (commit: ReceivedCommit) => QuireError | undefined | Promise<QuireError | undefined> = () => undefined;
  /** Returns an error to refuse a member. */
  onEnter: (enter: JoinRequestEnter) => QuireError | undefined = () => undefined;
  #generation = 0;

  constructor(cluster: FakeCluster) {
    this.#cluster = cluster;
  }

  group(name: string): FakeGroup {
    return this.#groups.getOrInsertComputed(name, () => ({
      members: new Map(),
      owners: new Map(),
      offsets: new Map(),
      startedTopics: new Set(),
    }));
  }

  committed(name: string, place: string): number | undefined {
    return this.group(name).offsets.get(place)?.offset;
  }

  /** Ends the streams of all members with the new coordinator's address. */
  moveCoordinator(nodeId: number): void {
    this.coordinator = nodeId;
    for (const { members } of this.#groups.values())
      for (const member of members.values()) this.#refuse(member.call, this.#notCoordinator());
  }

  /** Removes a member, like after a session timeout. */
  fence(name: string, memberId: string): void {
    const call = this.group(name).members.get(memberId)?.call;
    this.#remove(name, memberId);
    this.#refuse(call, new QuireError("MEMBER_FENCED", `member ${memberId} was silent for too long`));
  }

  /** Makes another member the owner of a partition, which has already fetched the offset. */
  assignToOtherMember(name: string, place: string): void {
    const generation = ++this.#generation;
    const group = this.group(name);
    group.owners.set(place, { memberId: "other-member", generation });
    group.offsets.set(place, { ...group.offsets.get(place), generation });
  }

  join(node: FakeNode, call: JoinCall): void {
    let entered: { readonly group: string; readonly memberId: string } | undefined;
    call.on("error", () => {});
    call.on("data", (request: JoinRequest) => {
      if (request.step === "enter") {
        if (this.coordinator !== node.nodeId) return this.#refuse(call, this.#notCoordinator());
        const refusal = this.onEnter(request.enter);
        if (refusal !== undefined) return this.#refuse(call, refusal);
        entered = request.enter;
        return this.#enter(request.enter, call);
      }
      const member = entered && this.group(entered.group).members.get(entered.memberId);
      if (entered === undefined || member?.call !== call) return;
      if (request.step === "heartbeat") member.heartbeats += 1;
      if (request.step === "holding")
        this.#setOwned(entered.group, entered.memberId, member, request.holding.partitions);
      if (request.step !== "leave") return;
      this.#remove(entered.group, entered.memberId);
      call.end();
    });
    const disconnected = (): void => {
      const member = entered && this.group(entered.group).members.get(entered.memberId);
      if (entered === undefined || member?.call !== call) return;
      const { group, memberId } = entered;
      member.call = undefined;
      member.expiry = setTimeout(() => this.#remove(group, memberId), member.enter.sessionTimeoutMs);
      member.expiry.unref();
    };
    call.on("cancelled", disconnected);
    call.on("end", disconnected);
  }

  async commit(
    node: FakeNode,
    { group: name, memberId, commits }: CommitOffsetsRequest,
  ): Promise<Init<CommitAnswerMessage>[]> {
    this.requests += 1;
    const answers: Init<CommitAnswerMessage>[] = [];
    for (const { topic, partition, generation, offset } of commits) {
      const place = `${topic}/${partition}`;
      const received: ReceivedCommit = { nodeId: node.nodeId, memberId, partition: place, generation, offset };
      const refusal = (await this.onCommit(received)) ?? this.#checkOwner(name, place, memberId, generation);
      this.commits.push(received);
      if (refusal !== undefined) {
        answers.push({ error: toStatus(refusal), leader: this.#cluster.hint(topic, partition) });
        continue;
      }
      const known = this.group(name).offsets.get(place);
      const now = Math.max(known?.offset ?? 0, offset);
      this.group(name).offsets.set(place, { offset: now, generation });
      answers.push({ offset: now, leader: this.#cluster.hint(topic, partition) });
    }
    return answers;
  }

  fetch({ group: name, memberId, fetches }: FetchOffsetsRequest): Init<OffsetFetchAnswerMessage>[] {
    return fetches.map(({ topic, partition, generation }) => {
      const place = `${topic}/${partition}`;
      const refusal = generation === 0 ? undefined : this.#checkOwner(name, place, memberId, generation);
      if (refusal !== undefined) return { error: toStatus(refusal) };
      const known = this.group(name).offsets.get(place);
      const { logStart, nextOffset } = this.#cluster.partition(topic, partition);
      if (generation > 0) this.group(name).offsets.set(place, { ...known, generation });
      const offset = known?.offset === undefined ? {} : { offset: known.offset };
      return {
        ...offset,
        generation,
        logStartOffset: logStart,
        highWatermark: nextOffset,
        leader: this.#cluster.hint(topic, partition),
      };
    });
  }

  /** Returns pages with one group, to test paging. */
  list({ pageToken, namePrefix, kafka }: ListGroupsRequest): Init<ListGroupsResponse> {
    if (kafka) return { groups: [] };
    const names = [...this.#groups.keys()].filter((name) => name.startsWith(namePrefix)).sort();
    const at = pageToken === "" ? 0 : names.indexOf(pageToken);
    return { groups: names.slice(at, at + 1).map((name) => this.#summary(name)), nextPageToken: names[at + 1] ?? "" };
  }

  describe(name: string): Init<DescribeGroupResponse> {
    const { members, owners, offsets, waits } = this.#existing(name);
    const places = [...new Set([...owners.keys(), ...offsets.keys()])].sort();
    return {
      summary: this.#summary(name),
      members: [...members].map(([memberId, { enter, call }]) => {
        const partitions = [...owners.values()].filter((owner) => owner.memberId === memberId).length;
        return { ...enter, memberId, address: call === undefined ? "" : "127.0.0.1:1", silentMs: 12, partitions };
      }),
      partitions: places.map((place) => {
        const { topic, partition } = placeFrom(place);
        const { logStart, nextOffset } = this.#cluster.partition(topic, partition);
        const { memberId = "", generation = 0 } = owners.get(place) ?? {};
        const offset = offsets.get(place)?.offset;
        const lagMs = (offset ?? 0) < nextOffset ? 90_000 : 0;
        const progress = {
          ...(offset === undefined ? {} : { offset }),
          logStartOffset: logStart,
          highWatermark: nextOffset,
          lagMs,
          recordsPerSecond: this.rate,
        };
        const waitsFor = waits?.get(place);
        return { topic, partition, memberId, generation, progress, ...(waitsFor && { waitsFor }) };
      }),
    };
  }

  reset({ group: name, topics, position, validateOnly }: ResetOffsetsRequest): Init<ResetOffsetsResponse> {
    const { members, offsets } = this.group(name);
    if (members.size > 0) throw new QuireError("GROUP_NOT_EMPTY", `group ${name} has ${members.size} members`);
    const answers = topics.flatMap(({ topic, partitions }) => {
      const all = (this.#cluster.topics.get(topic)?.partitions ?? []).map((_, partition) => partition);
      return (partitions.length === 0 ? all : partitions).map((partition): Init<ResetAnswerMessage> => {
        try {
          const before = offsets.get(`${topic}/${partition}`);
          const offset = this.#cluster.offsetAt(topic, partition, position);
          if (!validateOnly) offsets.set(`${topic}/${partition}`, { offset, generation: ++this.#generation });
          return { topic, partition, offset, ...(before?.offset === undefined ? {} : { offsetBefore: before.offset }) };
        } catch (error) {
          return { topic, partition, error: toStatus(error as QuireError) };
        }
      });
    });
    return { answers };
  }

  delete(name: string): object {
    if (this.#existing(name).members.size > 0) throw new QuireError("GROUP_NOT_EMPTY", `group ${name} has members`);
    this.#groups.delete(name);
    return {};
  }

  #existing(name: string): FakeGroup {
    if (!this.#groups.has(name)) throw new QuireError("GROUP_NOT_FOUND", `there is no group ${name}`);
    return this.group(name);
  }

  #summary(name: string): Init<GroupSummaryMessage> {
    const { members } = this.group(name);
    const topics = [...new Set([...members.values()].flatMap(({ enter }) => enter.topics))];
    const state = members.size === 0 ? GroupStateCode.empty : GroupStateCode.stable;
    const filter = this.filters.get(name) ?? null;
    return {
      name,
      state,
      members: members.size,
      topics,
      coordinatorNodeId: this.coordinator,
      strategy: AssignmentStrategyCode.uniform,
      filter,
    };
  }

  #checkOwner(name: string, place: string, memberId: string, generation: number): QuireError | undefined {
    const { owners, offsets } = this.group(name);
    if (generation < (offsets.get(place)?.generation ?? 0))
      return new QuireError("STALE_GENERATION", `${place} has a newer owner than ${generation}`);
    const owner = owners.get(place);
    if (owner?.memberId === memberId && owner.generation === generation) return undefined;
    return new QuireError("PARTITION_NOT_OWNED", `${place} is not ${memberId}'s`);
  }

  #enter(enter: JoinRequestEnter, call: JoinCall): void {
    this.entered.push(enter);
    const { members } = this.group(enter.group);
    const begun = enter.begin !== null && this.setsStartOffsets;
    if (begun) this.#setStartOffsets(enter);
    for (const [memberId, other] of members) {
      if (enter.instanceId === "" || other.enter.instanceId !== enter.instanceId || memberId === enter.memberId)
        continue;
      this.#remove(enter.group, memberId);
      this.#refuse(
        other.call,
        new QuireError("MEMBER_FENCED", `instance ${enter.instanceId} was taken over`, {
          details: { successor: enter.memberId },
        }),
      );
    }
    const known = members.get(enter.memberId);
    clearTimeout(known?.expiry);
    const holding = new Set(known === undefined ? [] : enter.holding.map(placeOf));
    members.set(enter.memberId, {
      enter,
      call,
      owned: holding,
      version: known?.version ?? 0,
      heartbeats: 0,
      expiry: undefined,
    });
    call.write({
      step: "entered",
      entered: {
        heartbeatIntervalMs: this.heartbeatMs,
        sessionTimeoutMs: enter.sessionTimeoutMs,
        strategy: 2,
        coordinatorNodeId: this.coordinator,
        ...(begun && { begun }),
      },
    });
    const heartbeat = setInterval(() => call.write({ step: "heartbeat", heartbeat: {} }), this.heartbeatMs);
    call.on("cancelled", () => clearInterval(heartbeat));
    call.on("close", () => clearInterval(heartbeat));
    this.rebalance(enter.group);
  }

  #setStartOffsets({ group: name, topics, begin }: JoinRequestEnter): void {
    const { startedTopics: begun, offsets } = this.group(name);
    for (const topic of topics.filter((topic) => !begun.has(topic))) {
      begun.add(topic);
      for (const partition of this.#cluster.topics.get(topic)?.partitions.keys() ?? []) {
        const place = `${topic}/${partition}`;
        if (offsets.get(place)?.offset === undefined)
          offsets.set(place, { offset: this.#cluster.offsetAt(topic, partition, begin), generation: 0 });
      }
    }
  }

  #setOwned(name: string, memberId: string, member: FakeMember, partitions: readonly OwnedPartitionMessage[]): void {
    const before = member.owned;
    member.owned = new Set(partitions.map(placeOf));
    const { owners } = this.group(name);
    for (const place of before)
      if (!member.owned.has(place) && owners.get(place)?.memberId === memberId) owners.delete(place);
    this.rebalance(name);
  }

  #remove(name: string, memberId: string): void {
    const { members, owners } = this.group(name);
    clearTimeout(members.get(memberId)?.expiry);
    members.delete(memberId);
    for (const [place, owner] of owners) if (owner.memberId === memberId) owners.delete(place);
    this.rebalance(name);
  }

  /** Distributes the partitions evenly over the members, in the order in which they joined. */
  rebalance(name: string): void {
    const { members, owners } = this.group(name);
    const ids = [...members.keys()];
    const topics = new Set([...members.values()].flatMap(({ enter }) => enter.topics));
    const places = [...topics].flatMap((topic) =>
      (this.#cluster.topics.get(topic)?.partitions ?? []).map((_, partition) => `${topic}/${partition}`),
    );
    const targets = new Map(places.map((place, at) => [place, ids[at % ids.length]]));
    const generation = this.#generation + 1;
    for (const place of places) {
      const target = targets.get(place);
      if (owners.has(place) || target === undefined) continue;
      this.#generation = generation;
      owners.set(place, { memberId: target, generation });
    }
    for (const [memberId, member] of members) {
      const partitions = places
        .filter((place) => owners.get(place)?.memberId === memberId && targets.get(place) === memberId)
        .map((place) => ({ ...placeFrom(place), generation: owners.get(place)?.generation ?? 0 }));
      member.version += 1;
      member.call?.write({ step: "assignment", assignment: { version: member.version, partitions } });
    }
  }

  #notCoordinator(): QuireError {
    const coordinatorAddress = this.#cluster.broker(this.coordinator).address;
    return new QuireError("NOT_COORDINATOR", `broker ${this.coordinator} coordinates the group`, {
      details: { coordinatorNodeId: this.coordinator, coordinatorAddress },
    });
  }

  #refuse(call: JoinCall | undefined, error: QuireError): void {
    call?.emit("error", toServiceError(error));
  }
}

const placeFrom = (place: string): { topic: string; partition: number } => ({
  topic: place.split("/")[0] ?? "",
  partition: Number(place.split("/")[1]),
});
const placeOf = ({ topic, partition }: OwnedPartitionMessage): string => `${topic}/${partition}`;
