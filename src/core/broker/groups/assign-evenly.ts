import type { ReplicaSetId } from "../../../base/ids.ts";
import type { Sliced } from "../../../base/scheduler/sliced.ts";
import type { AssignmentInput, TargetAssignment } from "./assignment.ts";
import { type ClassLoad, type MemberLoad, MemberLoads } from "./member-loads.ts";

export interface EvenlyOptions {
  /**
   * A member gives partitions away only while it has more than `tolerance` times its even share. With 0, every member
   * may give partitions away.
   */
  readonly tolerance: number;
}

/** The number of comparisons and moves after which the computation yields. They take less than a millisecond. */
const STEPS_PER_SLICE = 2_000;
/** The maximum number of rounds. Usually the computation ends earlier, after a round that has moved nothing. */
const ROUNDS_MAX = 50;

/**
 * Assigns partitions evenly with few moves. Members first keep the partitions that they own, except those of topics to
 * which they no longer subscribe. Each other partition is given to the subscriber with the fewest partitions. Then
 * single partitions move from members with many to members with fewer, as long as this makes the assignment more even
 * and `tolerance` allows it. If all members have the same subscription, no even assignment needs fewer moves.
 */
export function* assignEvenly(
  { classes, topics, owner }: AssignmentInput,
  { tolerance }: EvenlyOptions,
): Sliced<TargetAssignment> {
  const loads = new MemberLoads(classes, topics);
  const work = { steps: 0 };
  const free = keepOwned(loads, topics, owner);
  yield;
  // Partitions with few subscribers are assigned first, while these subscribers still have few partitions.
  free.sort((a, b) => a.subscribers - b.subscribers || a.topic - b.topic);
  for (const { topic, id } of free) {
    const taker = leastLoaded(loads.classesOf(topic), work);
    if (taker !== undefined) loads.give(taker, topic, id);
    if (work.steps > STEPS_PER_SLICE) {
      work.steps = 0;
      yield;
    }
  }
  for (let round = 0, hasMoved = true; hasMoved && round < ROUNDS_MAX; round++) {
    hasMoved = false;
    loads.beginRound();
    const stuck = new Set<MemberLoad>();
    for (let giver = loads.fullest(stuck); giver !== undefined; giver = loads.fullest(stuck)) {
      const move = giver.load > giver.of.share * tolerance ? moveFrom(loads, giver, work) : undefined;
      if (move === undefined) stuck.add(giver);
      else {
        loads.move(giver, move.taker, move.topic);
        hasMoved = true;
      }
      work.steps += 1;
      if (work.steps > STEPS_PER_SLICE) {
        work.steps = 0;
        yield;
      }
    }
  }
  return loads.target();
}

interface FreePartition {
  readonly topic: number;
  readonly id: ReplicaSetId;
  readonly subscribers: number;
}

/** Assigns the partitions that members keep, and returns those that still need an owner. */
function keepOwned(
  loads: MemberLoads,
  topics: AssignmentInput["topics"],
  owner: AssignmentInput["owner"],
): FreePartition[] {
  const free: FreePartition[] = [];
  topics.forEach((partitions, topic) => {
    const of = loads.classesOf(topic);
    let subscribers = 0;
    for (const { size } of of) subscribers += size;
    if (subscribers === 0) return;
    for (const id of partitions) {
      const ownerId = owner(id);
      const member = ownerId === undefined ? undefined : loads.member(ownerId);
      if (member === undefined || !of.has(member.of)) free.push({ topic, id, subscribers });
      else loads.give(member, topic, id);
    }
  });
  return free;
}

/**
 * Returns the best move of a partition from `giver`: to the subscriber with the fewest partitions. Undefined if no move
 * would make the assignment more even.
 */
function moveFrom(
  loads: MemberLoads,
  giver: MemberLoad,
  work: { steps: number },
): { taker: MemberLoad; topic: number } | undefined {
  let best: { taker: MemberLoad; topic: number } | undefined;
  for (const topic of giver.byTopic.keys()) {
    const taker = leastLoaded(loads.classesOf(topic), work);
    if (taker !== undefined && taker.load <= giver.load - 2 && (best === undefined || taker.load < best.taker.load))
      best = { taker, topic };
    if (best?.taker.load === loads.least) break;
  }
  return best;
}

function leastLoaded(classes: Iterable<ClassLoad>, work: { steps: number }): MemberLoad | undefined {
  let least: MemberLoad | undefined;
  for (const of of classes) {
    work.steps += 1;
    const member = of.levels.least();
    if (member !== undefined && (least === undefined || member.load < least.load)) least = member;
  }
  return least;
}
