import { assert } from "../../base/assert.js";
import type { Assignor, ConsumerGroup, Member, TopicShape } from "./consumer-group.js";

/** The difference between two states of a group, as plain data for the log. The difference from `EMPTY_GROUP` is a snapshot. */
export interface ConsumerChange {
  readonly epoch: number;
  readonly assignor: Assignor;
  /** The changed parts of members. A new member has all parts. */
  readonly members: MapChange<Partial<Member>>;
  readonly topics: MapChange<TopicShape>;
  readonly matches: MapChange<readonly string[]>;
}

/** New values by key. `null` removes a key. */
type MapChange<Value> = readonly (readonly [key: string, value: Value | null])[];

export function changeBetween(before: ConsumerGroup, after: ConsumerGroup): ConsumerChange {
  return {
    epoch: after.epoch,
    assignor: after.assignor,
    members: mapChange(before.members, after.members).map(([memberId, member]) => [memberId, member && changedParts(before.members.get(memberId), member)]),
    topics: mapChange(before.topics, after.topics),
    matches: mapChange(before.matches, after.matches),
  };
}

/** @param before the state from which the change was computed */
export function applyChange(before: ConsumerGroup, { epoch, assignor, members, topics, matches }: ConsumerChange): ConsumerGroup {
  const whole = members.map(([memberId, parts]) => [memberId, parts && wholeMember({ ...before.members.get(memberId), ...parts })] as const);
  return {
    epoch,
    assignor,
    members: changedMap(before.members, whole),
    topics: changedMap(before.topics, topics),
    matches: changedMap(before.matches, matches),
  };
}

const changedParts = (before: Member | undefined, { profile, holding, target }: Member): Partial<Member> => ({
  ...(profile !== before?.profile && { profile }),
  ...(holding !== before?.holding && { holding }),
  ...(target !== before?.target && { target }),
});

function wholeMember({ profile, holding, target }: Partial<Member>): Member {
  assert(profile !== undefined && holding !== undefined && target !== undefined, "a change has all parts of a new member");
  return { profile, holding, target };
}

function mapChange<Value>(before: ReadonlyMap<string, Value>, after: ReadonlyMap<string, Value>): MapChange<Value> {
  if (before === after) return [];
  const removed = [...before.keys()].filter((key) => !after.has(key)).map((key) => [key, null] as const);
  return [...removed, ...[...after].filter(([key, value]) => before.get(key) !== value)];
}

function changedMap<Value>(before: ReadonlyMap<string, Value>, change: MapChange<Value>): ReadonlyMap<string, Value> {
  if (change.length === 0) return before;
  const after = new Map(before);
  for (const [key, value] of change) {
    if (value === null) after.delete(key);
    else after.set(key, value);
  }
  return after;
}
