import { assert } from "../../../base/assert.ts";
import type { ReplicaSetId } from "../../../base/ids.ts";
import type { MemberClass, TargetAssignment } from "./assignment.ts";

/** A member and its partitions, while an assignment is computed. */
export interface MemberLoad {
  readonly id: string;
  readonly of: ClassLoad;
  /** The number of the member's partitions. */
  load: number;
  readonly byTopic: Map<number, ReplicaSetId[]>;
}

/** Members, sorted by load. Finding a member with the lowest or the highest load takes constant time on average. */
class Levels {
  readonly #levels: Set<MemberLoad>[] = [];
  /** No member has a lower load than this. */
  #least = 0;

  add(member: MemberLoad): void {
    let level = this.#levels[member.load];
    while (level === undefined) {
      this.#levels.push(new Set());
      level = this.#levels[member.load];
    }
    level.add(member);
    this.#least = Math.min(this.#least, member.load);
  }

  delete(member: MemberLoad): void {
    this.#levels[member.load]?.delete(member);
    while ((this.#levels.at(-1)?.size ?? 1) === 0) this.#levels.pop();
  }

  least(): MemberLoad | undefined {
    while (this.#least < this.#levels.length && this.#levels[this.#least]?.size === 0) this.#least += 1;
    for (const member of this.#levels[this.#least] ?? []) return member;
    return undefined;
  }

  most(): MemberLoad | undefined {
    for (const member of this.#levels.at(-1) ?? []) return member;
    return undefined;
  }
}

/** A `MemberClass` with the loads of its members, while an assignment is computed. */
export interface ClassLoad {
  readonly size: number;
  /** The number of partitions that each member would have if every topic were divided evenly among its subscribers. */
  share: number;
  readonly levels: Levels;
}

/** The partitions of all members, while an assignment is computed. */
export class MemberLoads {
  readonly #members = new Map<string, MemberLoad>();
  readonly #classesOf: Set<ClassLoad>[];
  readonly #all = new Levels();
  /** Members that may still give partitions away in the current round of `assignEvenly`. */
  #active = new Levels();

  constructor(classes: readonly MemberClass[], topics: readonly (readonly ReplicaSetId[])[]) {
    this.#classesOf = topics.map(() => new Set<ClassLoad>());
    const loads = classes.map(({ members, topics: places }) => {
      const of: ClassLoad = { size: members.length, share: 0, levels: new Levels() };
      for (const place of places) this.#classesOf[place]?.add(of);
      for (const id of members) {
        const member: MemberLoad = { id, of, load: 0, byTopic: new Map() };
        this.#members.set(id, member);
        of.levels.add(member);
        this.#all.add(member);
        this.#active.add(member);
      }
      return of;
    });
    const subscribers = this.#classesOf.map((of) => [...of].reduce((sum, { size }) => sum + size, 0));
    classes.forEach(({ topics: places }, at) => {
      const of = loads[at];
      for (const place of places)
        if (of !== undefined) of.share += (topics[place]?.length ?? 0) / Math.max(1, subscribers[place] ?? 1);
    });
  }

  member(id: string): MemberLoad | undefined {
    return this.#members.get(id);
  }

  /** Returns the classes of members that subscribe to a topic. */
  classesOf(topic: number): ReadonlySet<ClassLoad> {
    return this.#classesOf[topic] ?? new Set();
  }

  /** The lowest load of all members. */
  get least(): number {
    return this.#all.least()?.load ?? 0;
  }

  beginRound(): void {
    this.#active = new Levels();
    for (const member of this.#members.values()) this.#active.add(member);
  }

  /**
   * Returns a member with the highest load, apart from the members in `stuck`. Skipped members are removed from the
   * current round.
   */
  fullest(stuck: ReadonlySet<MemberLoad>): MemberLoad | undefined {
    for (let member = this.#active.most(); member !== undefined; member = this.#active.most()) {
      if (!stuck.has(member)) return member;
      this.#active.delete(member);
    }
    return undefined;
  }

  give(member: MemberLoad, topic: number, id: ReplicaSetId): void {
    const list = member.byTopic.get(topic);
    if (list === undefined) member.byTopic.set(topic, [id]);
    else list.push(id);
    this.#setLoad(member, member.load + 1);
  }

  /** Moves one partition of `topic` from `giver` to `taker`. */
  move(giver: MemberLoad, taker: MemberLoad, topic: number): void {
    const list = giver.byTopic.get(topic);
    const id = list?.pop();
    assert(id !== undefined, "the member has a partition of this topic");
    if (list?.length === 0) giver.byTopic.delete(topic);
    this.#setLoad(giver, giver.load - 1);
    this.give(taker, topic, id);
  }

  target(): TargetAssignment {
    const target: TargetAssignment = new Map();
    for (const { id, byTopic } of this.#members.values())
      for (const list of byTopic.values()) for (const set of list) target.set(set, id);
    return target;
  }

  #setLoad(member: MemberLoad, load: number): void {
    for (const levels of [this.#all, this.#active, member.of.levels]) levels.delete(member);
    member.load = load;
    for (const levels of [this.#all, this.#active, member.of.levels]) levels.add(member);
  }
}
