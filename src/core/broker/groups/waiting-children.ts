import type { ReplicaSetId } from "../../../base/ids.ts";
import type { Clock, Timer } from "../../../base/ports.ts";
import { ancestorsOf } from "../../../base/topics/growth.ts";
import type { GroupInfo } from "../../cluster/group-info.ts";
import type { ClusterView, TopicPartition } from "../../cluster/view.ts";
import type { AssignmentInput } from "./assignment.ts";

/** A partition that a growth has added. */
export interface Child extends TopicPartition {
  readonly id: ReplicaSetId;
}

/** Returns the children whose ancestors the group has committed up to their fences. Never rejects. */
export type FindReadable = (group: GroupInfo, children: readonly Child[]) => Promise<readonly Child[]>;

export interface WaitingChildrenParts {
  readonly view: ClusterView;
  readonly clock: Clock;
  readonly findReadable: FindReadable;
  readonly group: () => GroupInfo | undefined;
  /** Called when `among` may have another result. */
  readonly changed: () => void;
}

/** The pause between two checks doubles, because most waits are short and the others can last for hours. */
const CHECK_MS_MIN = 50;
const CHECK_MS_MAX = 400;

/**
 * Knows the children that get no owner yet, and asks the leaders of their ancestors while there are any. The offsets of
 * a group with members only rise, so a child stays readable until the group is empty.
 *
 * If members commit ahead, a committed offset does not show that its records are handled, but the release of the
 * partition does. The ancestors then lose their owners once, before the child gets one.
 *
 * Nothing is stored, so a reset or a new group waits again. The wait has no time limit, because a slow handler looks
 * like a consumer that never commits.
 */
export class WaitingChildren {
  readonly #parts: WaitingChildrenParts;
  #readable = new Set<ReplicaSetId>();
  #waiting: readonly Child[] = [];
  /** The children whose fences the group has committed, and whose ancestors may still be at work before them. */
  readonly #committed = new Set<ReplicaSetId>();
  /** Undefined until a member has entered at this coordinator. */
  #commitsAhead: boolean | undefined;
  #timer: Timer | undefined;
  #isChecking = false;
  #pauseMs = 0;

  constructor(parts: WaitingChildrenParts) {
    this.#parts = parts;
  }

  /** Whether a child is left without an owner although no leader was asked about it yet. */
  get isUndecided(): boolean {
    return this.#waiting.length > 0 && this.#pauseMs === 0;
  }

  entered({ commitsAhead }: { readonly commitsAhead: boolean }): void {
    this.#commitsAhead ||= commitsAhead;
  }

  /** Returns the partitions of the subscribed topics that get no owner, and watches the children from now on. */
  among(topics: AssignmentInput["topics"]): ReadonlySet<ReplicaSetId> {
    const { view, group } = this.#parts;
    const owners = group()?.owners;
    const readable = new Set<ReplicaSetId>();
    const waiting = [] as Child[];
    const before = new Set(this.#waiting.map(({ id }) => id));
    const withheld = new Set<ReplicaSetId>();
    const isOwned = (id: ReplicaSetId): boolean => owners?.has(id) === true;
    for (const ids of topics) {
      const topic = view.partitionOf(ids[0] as ReplicaSetId)?.topic;
      if (topic?.growths === undefined) continue;
      for (const [partition, id] of ids.entries()) {
        const ancestors = ancestorsOf(topic, partition).map((each) => ids[each.partition] as ReplicaSetId);
        const areAtWork = this.#commitsAhead !== false && ancestors.some(isOwned);
        // An owner proves that an earlier coordinator has found the child readable.
        if (this.#readable.has(id) || isOwned(id) || (this.#committed.has(id) && !areAtWork)) readable.add(id);
        else if (this.#committed.has(id)) for (const each of [id, ...ancestors]) withheld.add(each);
        else if (ancestors.length > 0) {
          waiting.push({ topic: topic.name, partition, id });
          // Most children of a starting group are readable at once. Their ancestors then need not be taken back.
          if (this.#commitsAhead === true && (!before.has(id) || this.isUndecided))
            for (const each of ancestors) if (!isOwned(each)) withheld.add(each);
        }
      }
    }
    for (const id of this.#committed) if (!withheld.has(id) || readable.has(id)) this.#committed.delete(id);
    for (const id of this.#readable) if (!readable.has(id)) this.#readable.delete(id);
    for (const id of readable) this.#readable.add(id);
    this.#waiting = waiting;
    if (waiting.some(({ id }) => !before.has(id))) this.#checkAfter(0);
    return new Set([...withheld, ...waiting.map(({ id }) => id)]);
  }

  /** Forgets everything, also the answer to a check in progress, and stops asking. */
  clear(): void {
    this.#readable = new Set();
    this.#committed.clear();
    this.#waiting = [];
    this.#timer?.cancel();
  }

  #checkAfter(pauseMs: number): void {
    this.#pauseMs = pauseMs;
    this.#timer?.cancel();
    if (!this.#isChecking && this.#waiting.length > 0)
      this.#timer = this.#parts.clock.after(pauseMs, () => void this.#check());
  }

  async #check(): Promise<void> {
    const { findReadable, changed } = this.#parts;
    const group = this.#parts.group();
    const readable = this.#readable;
    const asked = this.#waiting;
    if (group === undefined || asked.length === 0) return;
    this.#isChecking = true;
    const found = await findReadable(group, asked);
    this.#isChecking = false;
    const isCurrent = readable === this.#readable;
    const mayWithhold = this.#commitsAhead === true && this.isUndecided;
    const hasNew = this.#pauseMs === 0 && this.#waiting !== asked;
    if (isCurrent) for (const { id } of found) this.#committed.add(id);
    this.#waiting = this.#waiting.filter(({ id }) => !this.#committed.has(id));
    this.#checkAfter(hasNew ? 0 : Math.min(CHECK_MS_MAX, Math.max(CHECK_MS_MIN, 2 * this.#pauseMs)));
    if (isCurrent && (found.length > 0 || (mayWithhold && !hasNew))) changed();
  }
}
