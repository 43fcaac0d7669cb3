import { setTimeout as sleep } from "node:timers/promises";
import { ZERO_UUID } from "../../../src/protocols/kafka/protocol/empty-values.ts";
import { ErrorCode } from "../../../src/protocols/kafka/protocol/error-codes.ts";
import { until } from "../../support/until.ts";
import type { KafkaAddresses } from "../start-kafka.ts";
import { type Answer, Brokers, type Call, CLOSED, jsonOf, NODE_IDS } from "./brokers.ts";
import { Comparable } from "./comparable.ts";
import { markersOf } from "./fetched-records.ts";
import { learnRoles } from "./learn-roles.ts";
import { BASE_MS, resolved } from "./requests.ts";
import type { Step, Target } from "./step.ts";

const CHANGES_METADATA = /^(Create|Alter|IncrementalAlter|DeleteTopics|DeleteAcls)/;
const ENDS_TRANSACTIONS = /^(EndTxn|InitProducerId|DescribeTransactions)$/;
const HAS_MOVED = new RegExp(`rrorCode":${ErrorCode.NOT_COORDINATOR}\\b`);
/** A refusal that outlasts these tries is compared. */
const TRIES_MAX = 10;
const RETRY_MS = 200;

/** Plays the steps of one sequence on one cluster, and leaves it at rest after each. */
export class Side {
  readonly #name: string;
  readonly #user: string;
  readonly #brokers: Brokers;
  readonly #comparable: Comparable;
  readonly #roles = new Map<string, unknown>([["time", BASE_MS]]);
  readonly #topics = new Set<string>();
  readonly #transactions = new Set<string>();
  /** The last successful JoinGroup of each client. */
  readonly #joins = new Map<string, Call>();

  constructor(cluster: KafkaAddresses, { name, user }: { name: string; user: string }) {
    this.#name = name;
    this.#user = user;
    this.#brokers = new Brokers(cluster, name);
    this.#comparable = new Comparable(name);
    this.#roles.set("principal", `User:${user}`);
  }

  async play(step: Step): Promise<Answer> {
    const { to, request } = resolved(step, this.#name, this.#roles) as { to: Target; request: Answer };
    const call = { ...step, request, user: step.logsIn && this.#user };
    const answer = "everyBroker" in to ? await this.#listAll(call) : await this.#askTarget(to, call);
    await this.#settle(call, to, answer);
    const from = request.topics?.[0]?.partitions?.[0]?.fetchOffset ?? 0;
    const markers = "topic" in to && this.#transactions.size > 0 ? await this.#markersOf(to) : [];
    const text = jsonOf(answer).replaceAll(`"${this.#user}"`, '"user"');
    return this.#comparable.of(
      step.api.endsWith("Acls") ? JSON.parse(text.replaceAll(`:${this.#user}"`, ':user"')) : answer,
      { isWanted: (offset) => offset >= from && offset < (step.endOffset ?? Number.POSITIVE_INFINITY), markers },
    );
  }

  async close(): Promise<void> {
    const ask = (api: string, version: number, request: object) => this.#brokers.ask(1, { api, version, request });
    if (this.#topics.size > 0) await ask("DeleteTopics", 5, { topicNames: [...this.#topics], timeoutMs: 30_000 });
    if (this.#roles.has("hasAcls")) {
      const any = { resourceTypeFilter: 1, patternTypeFilter: 1, operation: 1, permissionType: 1 };
      const names = { resourceNameFilter: null, hostFilter: null, principalFilter: `User:${this.#user}` };
      await ask("DeleteAcls", 2, { filters: [{ ...any, ...names }] });
      await this.#brokers.passBarrier();
    }
    await this.#brokers.close();
  }

  /** Both products may move a coordinator at any time. Like a client, this then finds the new one. */
  async #askTarget(to: Exclude<Target, { everyBroker: true }>, call: Call): Promise<Answer> {
    for (let tries = 1; ; tries++) {
      const answer = await this.#ask(await this.#brokers.nodeOf(to), call);
      if (!("key" in to) || to.other || tries === TRIES_MAX || !HAS_MOVED.test(jsonOf(answer))) return answer;
      await sleep(RETRY_MS);
    }
  }

  async #ask(nodeId: number, call: Call): Promise<Answer> {
    const answering = this.#brokers.ask(nodeId, call);
    const others = await this.#helpGroup(nodeId, call, answering);
    const answer = await answering;
    if (answer !== CLOSED) learnRoles(this.#roles, call, answer);
    if (call.api === "JoinGroup" && answer.errorCode === 0) this.#joins.set(call.client ?? "", call);
    // A member that has got its id must use it, or the next rebalance would wait for it.
    if (call.api === "JoinGroup" && answer.errorCode === ErrorCode.MEMBER_ID_REQUIRED) {
      const again = { ...call, request: { ...call.request, memberId: answer.memberId } };
      return { ...answer, joined: await this.#ask(nodeId, again) };
    }
    return others.length === 0 ? answer : { ...answer, others };
  }

  /** A join and a follower's sync wait for the other members, which then do their part. Returns their answers. */
  async #helpGroup(nodeId: number, call: Call, answering: Promise<Answer>): Promise<Answer[]> {
    if (call.api === "SyncGroup") return await this.#syncLeader(nodeId, call);
    if (call.api !== "JoinGroup") return [];
    const { groupId } = call.request as Answer;
    let isAnswered = false;
    let members: Answer[] = [];
    void answering.finally(() => (isAnswered = true)).catch(() => {});
    await until(async () => {
      const request = { groups: [groupId] };
      const [group] = (await this.#brokers.ask(nodeId, { api: "DescribeGroups", version: 5, request })).groups;
      members = group.groupState === "PreparingRebalance" ? group.members : [];
      const waitsForOthers = members.length > 1 && members.some(({ clientId }) => clientId === call.client);
      return isAnswered || (waitsForOthers && (await this.#isAccepted(answering)));
    }, "a join is answered, or waits for other members");
    const others = isAnswered ? [] : members.filter(({ clientId }) => clientId !== call.client);
    return await Promise.all(
      others.map(async ({ clientId, memberId }) => {
        const join = this.#joins.get(clientId) as Call;
        const again = { ...join, request: { ...join.request, memberId } };
        const answer = await this.#brokers.ask(nodeId, again);
        learnRoles(this.#roles, again, answer);
        return answer;
      }),
    );
  }

  async #syncLeader(nodeId: number, call: Call): Promise<Answer[]> {
    const client = this.#roles.get("leader") as string | undefined;
    if (client === undefined || client === call.client) return [];
    const [memberId, generationId, assignments] = ["member", "generation", "assignments"].map((role) =>
      this.#roles.get(`${client}.${role}`),
    );
    const request = { ...call.request, memberId, generationId, assignments };
    return [await this.#brokers.ask(nodeId, { ...call, client, request })];
  }

  /** A group that was rebalancing already does not show whether the join has arrived, or will be refused. */
  async #isAccepted(answering: Promise<Answer>): Promise<boolean> {
    const answered = answering.then(() => false);
    return await Promise.race([answered, new Promise<boolean>((resolve) => setTimeout(resolve, 500, true))]);
  }

  /** The brokers also list the objects of other sequences. */
  async #listAll(call: Call): Promise<Answer> {
    const answers = await Promise.all(NODE_IDS.map((nodeId) => this.#brokers.ask(nodeId, call)));
    const list = call.api === "ListGroups" ? "groups" : "transactionStates";
    const own = answers.flatMap((answer) => answer[list]).filter((item) => jsonOf(item).includes(this.#name));
    return { ...answers[0], [list]: own };
  }

  async #settle(call: Call, to: Target, answer: Answer): Promise<void> {
    const request: Answer = call.request;
    if (call.api === "CreateTopics")
      for (const { name, errorCode } of answer.topics ?? []) if (errorCode === 0) this.#topics.add(name);
    if (CHANGES_METADATA.test(call.api)) await this.#brokers.passBarrier();
    if (/^(CreateTopics|CreatePartitions)$/.test(call.api)) await this.#awaitLeaders();
    if (call.api === "InitProducerId" && request.transactionalId) this.#transactions.add(request.transactionalId);
    if (ENDS_TRANSACTIONS.test(call.api)) for (const id of this.#transactions) await this.#awaitMarkers(id);
    // The batch may not be committed yet. It is when a later one has been acknowledged by all.
    if (call.api === "Produce" && request.acks !== -1 && "topic" in to) {
      const records = resolved({ batch: [{ key: "barrier", value: "" }] }, this.#name, this.#roles);
      const topicData = [{ name: to.topic, partitionData: [{ index: to.partition, records }] }];
      await this.#brokers.ask(await this.#brokers.nodeOf(to), {
        ...call,
        request: { ...request, acks: -1, topicData },
      });
    }
  }

  async #awaitLeaders(): Promise<void> {
    for (const nodeId of NODE_IDS) {
      await until(async () => {
        const { topics } = await this.#brokers.metadata(nodeId, [...this.#topics]);
        for (const { name, topicId } of topics.toSorted((one: Answer, other: Answer) =>
          one.name < other.name ? -1 : 1,
        )) {
          if (topicId === ZERO_UUID) continue;
          this.#roles.set(`${name.replace(this.#name, "§")}.id`, topicId);
          this.#comparable.nameTopic(topicId);
        }
        return !jsonOf(topics).includes(`"errorCode":${ErrorCode.LEADER_NOT_AVAILABLE},`);
      }, "all partitions have leaders");
    }
  }

  async #awaitMarkers(key: string): Promise<void> {
    const nodeId = await this.#brokers.nodeOf({ key, keyType: 1 });
    const call = { api: "DescribeTransactions", version: 0, request: { transactionalIds: [key] } };
    await until(async () => !jsonOf(await this.#brokers.ask(nodeId, call)).includes('"Prepare'), `${key} has ended`);
  }

  async #markersOf({ topic, partition }: { topic: string; partition: number }): Promise<number[]> {
    const partitions = [{ partition, fetchOffset: 0, partitionMaxBytes: 1_000_000 }];
    const call = { api: "Fetch", version: 12, request: { maxBytes: 1_000_000, topics: [{ topic, partitions }] } };
    const { responses } = await this.#brokers.ask(await this.#brokers.nodeOf({ topic, partition }), call);
    return markersOf(responses[0].partitions[0]);
  }
}
