import type { ReplicaSetId } from "../../../base/ids.js";
import type { Clock, Timer } from "../../../base/ports.js";
import { ancestorsOf } from "../../../base/topics/growth.js";
import type { GroupInfo } from "../../cluster/group-info.js";
import type { ClusterView, TopicPartition } from "../../cluster/view.js";
import type { AssignmentInput } from "./assignment.js";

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
  /** Called when a child no longer waits. */
  readonly changed: () => void;
}

/** The pause between two checks doubles, because most waits are short and the others can last for hours. */
const CHECK_MS_MIN = 50;
const CHECK_MS_MAX = 400;

/**
 * Knows the children that get no owner yet, and asks the leaders of their ancestors while there are any. The offsets of
 * a group with members only rise, so a child stays readable until the group is empty.
 */
export class WaitingChildren {
  readonly #parts: WaitingChildrenParts;
  #readable = new Set<ReplicaSetId>();
  #waiting: readonly Child[] = [];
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

  /** Returns the waiting children among the partitions of the subscribed topics, and watches them from now on. */
  among(topics: AssignmentInput["topics"]): ReadonlySet<ReplicaSetId> {
    const { view, group } = this.#parts;
    const owners = group()?.owners;
    const [readable, waiting] = [new Set<ReplicaSetId>(), [] as Child[]];
    for (const ids of topics) {
      const topic = view.partitionOf(ids[0] as ReplicaSetId)?.topic;
      if (topic?.growths === undefined) continue;
      for (const [partition, id] of ids.entries()) {
        // An owner proves that an earlier coordinator has found the child readable.
        if (this.#readable.has(id) || owners?.has(id) === true) readable.add(id);
        else if (ancestorsOf(topic, partition).length > 0) waiting.push({ topic: topic.name, partition, id });
      }
    }
    const before = new Set(this.#waiting.map(({ id }) => id));
    for (const id of this.#readable) if (!readable.has(id)) this.#readable.delete(id);
    for (const id of readable) this.#readable.add(id);
    this.#waiting = waiting;
    if (waiting.some(({ id }) => !before.has(id))) this.#checkAfter(0);
    return new Set(waiting.map(({ id }) => id));
  }

  /** Forgets everything, also the answer to a check in progress, and stops asking. */
  clear(): void {
    this.#readable = new Set();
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
    const [group, readable, asked] = [this.#parts.group(), this.#readable, this.#waiting];
    if (group === undefined || asked.length === 0) return;
    this.#isChecking = true;
    const found = await findReadable(group, asked);
    this.#isChecking = false;
    const hasFound = found.length > 0 && readable === this.#readable;
    const hasNew = this.#pauseMs === 0 && this.#waiting !== asked;
    for (const { id } of found) readable.add(id);
    this.#waiting = this.#waiting.filter(({ id }) => !this.#readable.has(id));
    this.#checkAfter(hasNew ? 0 : Math.min(CHECK_MS_MAX, Math.max(CHECK_MS_MIN, 2 * this.#pauseMs)));
    if (hasFound) changed();
  }
}
