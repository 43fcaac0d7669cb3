/** Converts a group to the JSON that its coordinator stores, and back. */
import { sumOf } from "../../../../../base/algorithms/sum-of.ts";
import type { MembersChange } from "../group-steps.ts";
import { memberBytes, type StoredMembership } from "../stored-group.ts";
import type { ConsumerGroup, Member, TopicShape } from "./consumer-group.ts";

interface Head extends Pick<ConsumerGroup, "epoch" | "assignor"> {
  readonly topics: readonly TopicShape[];
  readonly matches: readonly (readonly [key: string, names: readonly string[]])[];
}

export const PROTOCOL_TYPE = "consumer";

const headOf = ({ epoch, assignor, topics, matches }: ConsumerGroup): Head => ({
  epoch,
  assignor,
  topics: [...topics.values()],
  matches: [...matches],
});

/** @param before what is stored; undefined if that is uncertain */
export function changeOf(before: ConsumerGroup | undefined, after: ConsumerGroup): MembersChange {
  return {
    protocolType: PROTOCOL_TYPE,
    head: headOf(after),
    put: [...after.members].filter(([memberId, member]) => before?.members.get(memberId) !== member),
    remove:
      before === undefined ? "others" : [...before.members.keys()].filter((memberId) => !after.members.has(memberId)),
  };
}

export function groupFrom({ head, members }: StoredMembership): ConsumerGroup {
  const { epoch, assignor, topics, matches } = JSON.parse(head) as Head;
  return {
    epoch,
    assignor,
    members: new Map([...members].map(([memberId, json]) => [memberId, JSON.parse(json) as Member])),
    topics: new Map(topics.map((topic) => [topic.name, topic])),
    matches: new Map(matches),
  };
}

const sizes = new WeakMap<Member, number>();

/** Returns the size of the stored form. Only changed members are measured again. */
export const bytesOf = (group: ConsumerGroup): number =>
  JSON.stringify(headOf(group)).length +
  sumOf(group.members, ([memberId, member]) => {
    return sizes.getOrInsertComputed(member, () => memberBytes(memberId, JSON.stringify(member)));
  });
