import type { GroupInfo, GroupsView } from "../../../../core/cluster/group-info.ts";
import { consumersOf, isRemotingGroup } from "./members.ts";

/** Returns no topics for a group of another protocol. */
export function topicsOfGroup(group: GroupInfo | undefined): ReadonlySet<string> {
  if (!isRemotingGroup(group)) return new Set();
  const topics = new Set(group.topics);
  for (const { subscriptions } of consumersOf(group)) for (const { topic } of subscriptions) topics.add(topic);
  return topics;
}

/** The topics to which a Remoting consumer subscribes, or in which a Remoting group has offsets. */
export class RemotingTopics {
  readonly #byGroup = new Map<string, ReadonlySet<string>>();
  readonly #groupCounts = new Map<string, number>();

  constructor(groups: GroupsView) {
    groups.watchGroups((names) => {
      for (const name of names) this.#update(groups, name);
    });
  }

  has(topic: string): boolean {
    return this.#groupCounts.has(topic);
  }

  #update(groups: GroupsView, name: string): void {
    for (const topic of this.#byGroup.get(name) ?? []) this.#count(topic, -1);
    this.#byGroup.delete(name);
    const topics = topicsOfGroup(groups.group(name));
    for (const topic of topics) this.#count(topic, 1);
    if (topics.size > 0) this.#byGroup.set(name, topics);
  }

  #count(topic: string, difference: number): void {
    const count = (this.#groupCounts.get(topic) ?? 0) + difference;
    if (count === 0) this.#groupCounts.delete(topic);
    else this.#groupCounts.set(topic, count);
  }
}
