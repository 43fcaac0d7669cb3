import type { ReplicaSetId } from "../../../src/base/ids.ts";
import type { GroupInfo } from "../../../src/core/cluster/group-info.ts";
import type { MetadataCommand } from "../../../src/core/cluster/metadata/metadata-sections.ts";
import type { Problem } from "./violation.ts";

type GroupsByName = ReadonlyMap<string, GroupInfo>;

/** Returns whether a live member still processes a partition in a generation, according to its client. */
export type Holds = (group: string, memberId: string, id: ReplicaSetId, generation: number) => boolean;

interface Step {
  readonly index: number;
  readonly after: GroupInfo | undefined;
}

interface Named {
  readonly steps: Step[];
  /** By `replica set/generation`, every owner that a partition ever had. */
  readonly owners: Map<string, string>;
  /** The highest generation in which each partition had an owner. */
  readonly newest: Map<ReplicaSetId, number>;
  /** By generation, the number of members when it started. */
  readonly membersAt: Map<number, number>;
}

/**
 * The assignment of each consumer group at each log index of the cluster metadata. All brokers report the metadata that
 * they apply. The first one to apply an entry adds a state, which is checked against the rules. All others must have
 * the same state.
 */
export class GroupAssignments {
  readonly #named = new Map<string, Named>();
  readonly #holds: Holds;
  #index = 0;
  #newestGeneration = 0;

  constructor(holds: Holds) {
    this.#holds = holds;
  }

  get(group: string): GroupInfo | undefined {
    return this.#named.get(group)?.steps.at(-1)?.after;
  }

  ownerOf(group: string, id: ReplicaSetId, generation: number): string | undefined {
    return this.#named.get(group)?.owners.get(`${id}/${generation}`);
  }

  /** Returns the number of members at the start of a generation; undefined if the group never had the generation. */
  membersAt(group: string, generation: number): number | undefined {
    return this.#named.get(group)?.membersAt.get(generation);
  }

  /**
   * Returns the problem if a partition deletes the offsets of a group up to this generation, although the group exists.
   */
  deletedOffsetsProblem(group: string, generation: number): Problem | undefined {
    const known = this.get(group);
    if (known === undefined || known.begunAfter >= generation) return undefined;
    return groupProblem(
      "only offsets of deleted groups are removed",
      `its offsets of generation ${generation} kept`,
      `removed, while the group has ${known.members.size} members`,
      group,
    );
  }

  /**
   * A broker has applied an entry of the metadata. `exists` returns whether a replica set belongs to an existing
   * partition.
   */
  applied(
    index: number,
    groups: GroupsByName,
    exists: (id: ReplicaSetId) => boolean,
    command?: MetadataCommand,
  ): Problem | undefined {
    if (index <= this.#index)
      return this.#compare(index, groups, command?.kind === "change-group" ? [command.change.group] : []);
    this.#index = index;
    for (const [name, group] of groups) {
      const before = this.get(name);
      if (before?.version === group.version && before.begunAfter === group.begunAfter) continue;
      const problem = this.#changed(index, before, group, exists, command);
      if (problem !== undefined) return problem;
    }
    for (const [name, { steps }] of this.#named)
      if (!groups.has(name) && steps.at(-1)?.after !== undefined) steps.push({ index, after: undefined });
    return undefined;
  }

  /** A broker has restored a snapshot of the metadata at `index`. */
  restored(index: number, groups: GroupsByName): Problem | undefined {
    return this.#compare(index, groups, this.#named.keys()) ?? this.#unknownGroup(index, groups);
  }

  #changed(
    index: number,
    before: GroupInfo | undefined,
    after: GroupInfo,
    exists: (id: ReplicaSetId) => boolean,
    command: MetadataCommand | undefined,
  ): Problem | undefined {
    const { name, generation } = after;
    const named = this.#of(name);
    named.steps.push({ index, after });
    const basedOn =
      command?.kind === "change-group" && command.change.group === name ? command.change.version : before?.version;
    if (basedOn !== (before?.version ?? 0))
      return groupProblem(
        "a change applies only to the version that it is based on",
        `version ${before?.version ?? 0}`,
        `a change based on version ${basedOn}`,
        name,
      );
    const formerNewest = this.#newestGeneration;
    if (generation !== (before?.generation ?? 0)) {
      named.membersAt.set(generation, after.members.size);
      this.#newestGeneration = Math.max(formerNewest, generation);
      if (generation <= formerNewest)
        return groupProblem(
          "a generation is never reused",
          `a generation above ${formerNewest}`,
          `generation ${generation}`,
          name,
        );
      const isOwned = after.owners.values().some((owner) => owner.generation === generation);
      if (!isOwned && after.members.size > 0)
        return groupProblem(
          "offsets are reset only while a group has no members",
          "no members",
          `${after.members.size} members`,
          name,
        );
    }
    const left = new Set(command?.kind === "change-group" ? command.change.left : []);
    return (
      this.#ownerProblem(before, after, named) ??
      this.#releaseProblem(
        before,
        after,
        (id, memberId) => exists(id) && after.members.has(memberId) && !left.has(memberId),
      )
    );
  }

  #ownerProblem(before: GroupInfo | undefined, after: GroupInfo, named: Named): Problem | undefined {
    for (const [id, { memberId, generation }] of after.owners) {
      const known = before?.owners.get(id);
      if (!after.members.has(memberId))
        return groupProblem(
          "an owner is a member of its group",
          `a member as owner of replica set ${id}`,
          memberId,
          after.name,
        );
      if (known?.memberId === memberId && known.generation === generation) continue;
      const key = `${id}/${generation}`;
      const other = named.owners.get(key);
      const newest = named.newest.get(id) ?? 0;
      if (other !== undefined && other !== memberId)
        return groupProblem(
          ONE_OWNER,
          `${other} as the only owner of replica set ${id} in generation ${generation}`,
          memberId,
          after.name,
        );
      if (generation <= newest)
        return groupProblem(
          "a new owner has a new generation",
          `a generation above ${newest} for replica set ${id}`,
          `${memberId} in generation ${generation}`,
          after.name,
        );
      named.owners.set(key, memberId);
      named.newest.set(id, generation);
    }
    return undefined;
  }

  /**
   * A remaining member loses a partition only after releasing it. A member that was expelled may return in the same
   * change.
   */
  #releaseProblem(
    before: GroupInfo | undefined,
    after: GroupInfo,
    stays: (id: ReplicaSetId, memberId: string) => boolean,
  ): Problem | undefined {
    for (const [id, { memberId, generation }] of before?.owners ?? []) {
      const next = after.owners.get(id);
      if ((next?.memberId === memberId && next.generation === generation) || !stays(id, memberId)) continue;
      if (!this.#holds(after.name, memberId, id, generation)) continue;
      const actual =
        next === undefined ? "it has no owner" : `its owner is ${next.memberId} in generation ${next.generation}`;
      return groupProblem(
        "a member keeps a partition until it has released it",
        `${memberId} as owner of replica set ${id}, which it still processes`,
        actual,
        after.name,
      );
    }
    return undefined;
  }

  #compare(index: number, groups: GroupsByName, names: Iterable<string>): Problem | undefined {
    for (const name of names) {
      const expected = this.#named.get(name)?.steps.findLast((step) => step.index <= index)?.after;
      const [a, b] = [show(expected), show(groups.get(name))];
      if (a !== b) return groupProblem(SAME_GROUPS, a, b, name);
    }
    return undefined;
  }

  #unknownGroup(index: number, groups: GroupsByName): Problem | undefined {
    for (const name of groups.keys())
      if (!this.#named.has(name))
        return groupProblem(SAME_GROUPS, "no such group", `the group exists at index ${index}`, name);
    return undefined;
  }

  #of(name: string): Named {
    return this.#named.getOrInsertComputed(name, () => ({
      steps: [],
      owners: new Map(),
      newest: new Map(),
      membersAt: new Map(),
    }));
  }
}

export const ONE_OWNER = "a partition has at most one owner in a generation";
const SAME_GROUPS = "all brokers have the same consumer groups, also after snapshots and restarts";

const groupProblem = (invariant: string, expected: string, actual: string, group: string): Problem => ({
  invariant,
  expected: `group ${group}: ${expected}`,
  actual,
});

function show(group: GroupInfo | undefined): string {
  if (group === undefined) return "no group";
  const owners = [...group.owners]
    .sort(([a], [b]) => a - b)
    .map(([id, { memberId, generation }]) => `${id}: ${memberId}/${generation}`);
  const { version, generation, coordinator, strategy, begunAfter } = group;
  return `version ${version}, generation ${generation}, begun after ${begunAfter}, coordinator ${coordinator}, ${strategy}, members ${[...group.members.keys()].sort().join(" ")}, owners ${owners.join(", ")}`;
}
