import assert from "node:assert/strict";
import { replicaSetId } from "../../../../../../src/base/ids.ts";
import type { Sliced } from "../../../../../../src/base/scheduler/sliced.ts";
import {
  type ConsumerGroup,
  EMPTY_GROUP,
  type Profile,
} from "../../../../../../src/protocols/kafka/state/groups/consumer/consumer-group.ts";
import {
  type Accepted,
  heartbeats,
  removeMembers,
} from "../../../../../../src/protocols/kafka/state/groups/consumer/heartbeat.ts";
import type { PartitionSet } from "../../../../../../src/protocols/kafka/state/groups/consumer/partition-set.ts";
import type { AssignedTopic } from "../../../../../../src/protocols/kafka/state/groups/consumer/retarget.ts";
import { changeOf, groupFrom } from "../../../../../../src/protocols/kafka/state/groups/consumer/stored-form.ts";
import type { Refusal } from "../../../../../../src/protocols/kafka/state/groups/kafka-groups-port.ts";
import { StoredGroups } from "../../../../../../src/protocols/kafka/state/groups/stored-groups.ts";

export function finish<T>(sliced: Sliced<T>): T {
  for (;;) {
    const step = sliced.next();
    if (step.done === true) return step.value;
  }
}

export interface Beat extends Partial<Profile> {
  readonly owned?: PartitionSet | undefined;
}

/**
 * A group that stores every change. A pattern is a prefix here, and only `root` sees topics that begin with `secret`.
 */
export class TestGroup {
  state: ConsumerGroup = EMPTY_GROUP;
  readonly topics = new Map<string, AssignedTopic>();
  readonly #view = { topic: (name: string) => this.topics.get(name) };
  readonly #stored = new StoredGroups();
  #ids = 0;

  /** Creates or grows a topic. */
  setTopic(name: string, partitions: number, topicId = this.topics.get(name)?.topicId ?? name): this {
    const assignments = [...(this.topics.get(name)?.assignments ?? [])];
    while (assignments.length < partitions)
      assignments.push({ partition: assignments.length, replicaSetId: replicaSetId(++this.#ids) });
    this.topics.set(name, { name, topicId, partitions: assignments.length, assignments });
    return this;
  }

  send(memberId: string, epoch: number, { owned, ...profile }: Beat = {}): Accepted | Refusal {
    const user = profile.user ?? this.state.members.get(memberId)?.profile.user;
    const names = [...this.topics.keys()].filter((name) => user === "root" || !name.startsWith("secret")).sort();
    function* match(prefix: string): Sliced<string[]> {
      yield;
      return names.filter((name) => name.startsWith(prefix));
    }
    const { group, outcomes } = finish(
      heartbeats(this.state, [{ memberId, epoch, owned, profile, match }], this.#view),
    );
    this.#store(group);
    return outcomes[0] ?? assert.fail("there is no outcome");
  }

  beat(memberId: string, epoch: number, beat: Beat = {}): Accepted {
    const outcome = this.send(memberId, epoch, beat);
    assert.ok("epoch" in outcome, JSON.stringify(outcome));
    return outcome;
  }

  join(memberId: string, beat: Beat = {}): Accepted {
    return this.beat(memberId, 0, { topics: ["t"], rebalanceTimeoutMs: 1_000, owned: {}, ...beat });
  }

  refusal(memberId: string, epoch: number, beat: Beat = {}): string | undefined {
    const outcome = this.send(memberId, epoch, beat);
    return "refusal" in outcome ? outcome.refusal : undefined;
  }

  remove(memberId: string): void {
    this.#store(finish(removeMembers(this.state, [memberId], this.#view)));
  }

  /** Continues with the stored state, like a new coordinator. */
  restart(): void {
    const membership = this.#stored.groups.get("g")?.membership;
    const loaded = membership === undefined ? EMPTY_GROUP : groupFrom(membership);
    assert.deepEqual(loaded, this.state);
    this.state = loaded;
  }

  #store(next: ConsumerGroup): void {
    if (next !== this.state)
      this.#stored.step({ kind: "members", group: "g", type: "consumer", nowMs: 0, ...changeOf(this.state, next) }, 1);
    this.state = next;
  }
}
