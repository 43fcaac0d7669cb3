import type { Timer } from "../../../../base/ports.ts";
import { ancestorsOf } from "../../../../base/topics/growth.ts";
import type { Dispatcher } from "../dispatch/dispatcher.ts";
import type { JobWaitlists } from "../dispatch/job-waitlists.ts";
import { notReady } from "../dispatch/not-ready.ts";
import type { QueueWait } from "../queues-port.ts";
import type { Descendant } from "../state/order-steps.ts";
import { AncestorKeys } from "./ancestor-keys.ts";
import { DescendantKeys, type DescendantKeysParts, type Found, hasPassedFence } from "./descendant-keys.ts";
import { hasBegun, needsKey } from "./key-states.ts";
import type { HeldKeysAnswer, HeldKeysRequest } from "./order-port.ts";
import { ReadyTimes } from "./ready-times.ts";

/**
 * The pause between two looks. It grows with their work, which therefore takes a few percent of the time. Each look
 * searches all keys again, because many events change what a job needs.
 */
const PAUSE_MS_MIN = 5;
const VISITS_PER_PAUSE_MS = 250;

/** Keeps the order of an ordered group's keys between this partition, its ancestors and its descendants. */
export class FencedOrder {
  readonly #dispatcher: Dispatcher;
  readonly #forDescendants: DescendantKeysParts;
  readonly #accepted: ReadyTimes["accepted"];
  /** Empty when all have passed their fences. */
  #ancestors: readonly AncestorKeys[];
  #descendants: readonly DescendantKeys[];
  #waitlists: JobWaitlists | undefined;
  /** The slots of the jobs that have their key in this partition, and wait for it in another. */
  #parked: number[] = [];
  #mayUnpark = false;
  #nextLookMs = 0;
  #timer: Timer | undefined;

  constructor(dispatcher: Dispatcher) {
    const { state, partition } = dispatcher;
    const topic = state.hasPassedAncestors ? undefined : partition.services.view.topic(partition.topic);
    this.#dispatcher = dispatcher;
    const times = new ReadyTimes(dispatcher);
    this.#accepted = (offset, ms) => times.accepted(offset, ms);
    const parts = { dispatcher, times, changed: this.#changed };
    const isStuck = (offset: number, hash: number): boolean =>
      this.#ancestors.some((each) => each.isStuck(offset, hash));
    this.#ancestors = ancestorsOf(topic ?? {}, partition.partition).map(
      (ancestor) => new AncestorKeys(ancestor.partition, { ...parts, isStuck }),
    );
    this.#forDescendants = {
      ...parts,
      // A job that has begun waits for no ancestor, although the time of its retry may follow that of a late job.
      isStuck: (offset, hash) =>
        !hasBegun(dispatcher, offset) && this.#ancestors.some((each) => each.isBehindLateJob(offset, hash)),
    };
    this.#descendants = state.descendants?.map((each) => new DescendantKeys(each, this.#forDescendants)) ?? [];
  }

  /** For `JobFinder`. Only the late jobs of ancestors need these times. */
  get onAccepted(): ReadyTimes["accepted"] | undefined {
    return this.#ancestors.length > 0 ? this.#accepted : undefined;
  }

  /** Undefined unless jobs wait for an ancestor. Names the oldest, for which the others may wait too. */
  get wait(): QueueWait | undefined {
    const { state, partition } = this.#dispatcher;
    const slots = this.#waitlists?.slots;
    const ancestor = this.#ancestors.findLast(({ held }) =>
      this.#parked.some((slot) => held.has(this.#keyOf(slot)) && state.isWaiting(slots?.offsets[slot] as number)),
    );
    if (ancestor === undefined) return undefined;
    const { descendant, remaining } = ancestor;
    return {
      partition: partition.partition,
      waitsFor: {
        partition: ancestor.partition,
        ...(descendant && { offset: descendant.fence }),
        ...(remaining !== undefined && { remaining }),
      },
    };
  }

  /** Sets a taken job aside if it must wait for another partition. Returns whether it has done so. */
  park(waitlists: JobWaitlists, slot: number): boolean {
    if (this.#ancestors.length + this.#descendants.length === 0) return false;
    this.#use(waitlists);
    if (!this.#mustWait(slot)) return false;
    waitlists.setAside(slot);
    this.#parked.push(slot);
    return true;
  }

  advance(waitlists: JobWaitlists, found: Found): void {
    if (this.#ancestors.length === 0 && !this.#mayUnpark && !this.#descendants.some(({ isAsked }) => isAsked)) return;
    const { clock } = this.#dispatcher.partition.services;
    const nowMs = clock.monotonicMs();
    if (nowMs < this.#nextLookMs) {
      this.#timer ??= clock.after(this.#nextLookMs - nowMs, () => {
        this.#timer = undefined;
        this.#dispatcher.wake();
      });
      return;
    }
    this.#use(waitlists);
    let visits = this.#mayUnpark ? this.#unpark(waitlists) : 0;
    for (const ancestor of this.#ancestors) visits += ancestor.look(waitlists.keys, found.isReplaying);
    for (const descendant of this.#descendants) visits += descendant.look(waitlists.keys, found);
    this.#nextLookMs = nowMs + PAUSE_MS_MIN + visits / VISITS_PER_PAUSE_MS;
  }

  /**
   * Answers a relative's question about this partition. The leadership must have been confirmed since the request
   * arrived. @throws QuireError NOT_READY
   */
  async answer(request: HeldKeysRequest): Promise<HeldKeysAnswer> {
    const dispatcher = this.#dispatcher;
    const { descendant, group } = request;
    if (hasPassedFence(dispatcher, descendant.fence)) {
      this.#changed();
      return "passed";
    }
    if (this.#find(descendant) === undefined)
      await dispatcher.partition.writer.write({ kind: "share-keys", group, descendant });
    if (dispatcher.isClosed) throw notReady(dispatcher, "has a new leader");
    const answer = (this.#find(descendant) ?? this.#add(descendant)).ask(request);
    this.#changed();
    return await answer;
  }

  hasPassed(ancestor: number): boolean {
    return this.#ancestors.every(({ partition, hasPassed }) => partition !== ancestor || hasPassed);
  }

  close(): void {
    this.#timer?.cancel();
    for (const ancestor of this.#ancestors) ancestor.close();
    for (const descendant of this.#descendants) descendant.endWaits();
  }

  #find({ partition, fence }: Descendant): DescendantKeys | undefined {
    return this.#descendants.find(({ descendant }) => descendant.partition === partition && descendant.fence === fence);
  }

  /** A fence is lowered if the log has lost its end. */
  #add(descendant: Descendant): DescendantKeys {
    const former = this.#descendants.find((each) => each.descendant.partition === descendant.partition);
    const added = new DescendantKeys(descendant, this.#forDescendants);
    former?.endWaits();
    this.#descendants = [...this.#descendants.filter((each) => each !== former), added];
    return added;
  }

  readonly #changed = (): void => {
    const { partition, group } = this.#dispatcher;
    if (this.#ancestors.length > 0 && this.#ancestors.every(({ hasPassed }) => hasPassed)) {
      this.#ancestors = [];
      partition.writer.addLater({ kind: "pass-ancestors", group: group.info.id });
    }
    this.#mayUnpark = true;
    this.#dispatcher.wake();
  };

  /** Waitlists that are built again have all jobs again. */
  #use(waitlists: JobWaitlists): void {
    if (waitlists === this.#waitlists) return;
    this.#waitlists = waitlists;
    this.#parked = [];
  }

  #keyOf(slot: number): number {
    const { keys, offsets } = (this.#waitlists as JobWaitlists).slots;
    return keys[slot] || (this.#dispatcher.state.tried.get(offsets[slot] as number)?.key ?? 0);
  }

  #mustWait(slot: number): boolean {
    const offset = this.#waitlists?.slots.offsets[slot] as number;
    const hash = this.#keyOf(slot);
    if (hash === 0) return false;
    if (this.#descendants.some((descendant) => descendant.holdsBack(offset, hash))) return true;
    // The ancestor waits for a job that has begun.
    return this.#ancestors.some((ancestor) => ancestor.holdsBack(offset, hash)) && !hasBegun(this.#dispatcher, offset);
  }

  /**
   * Returns parked jobs to their waitlists. A job that was finished or postponed meanwhile returns too, and frees its
   * key when it is dropped.
   */
  #unpark(waitlists: JobWaitlists): number {
    const parked = this.#parked;
    this.#mayUnpark = false;
    this.#parked = [];
    for (const slot of parked) {
      if (needsKey(this.#dispatcher, waitlists.slots.offsets[slot] as number) && this.#mustWait(slot))
        this.#parked.push(slot);
      else waitlists.enter(slot);
    }
    return parked.length;
  }
}
