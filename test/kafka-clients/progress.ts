/** The ways to see how far a client has come in a topic. */
import assert from "node:assert/strict";
import { fetchGroupOffsets } from "../../src/protocols/kafka/tools/wire-client/group-offsets.ts";
import type { Progress, Stage } from "./stage.ts";

/** A partition and an offset, which further numbers may follow. */
export type Place = readonly number[];

/** A client has passed an offset when it has written or read a record there or later. */
export function recordProgress(name: string, topic: string, places: () => readonly Place[]): Progress {
  return {
    name,
    topic,
    hasPassed(offsets) {
      const seen = places();
      return [...offsets].every(([partition, offset]) =>
        seen.some(([inPartition, at = -1]) => inPartition === partition && at >= offset),
      );
    },
  };
}

/** Watches the committed records of a topic with Quire's own client. */
export function outputProgress(stage: Stage, topic: string): Progress {
  const records = stage.follow(topic);
  return recordProgress("the output", topic, () => records.map(({ partition, offset }) => [partition, offset]));
}

/** A group has passed an offset when it has committed a higher one. */
export function commitProgress(stage: Stage, group: string, topic: string): Progress {
  return {
    name: `the group ${group}`,
    topic,
    async hasPassed(offsets) {
      const committed = (await fetchGroupOffsets(stage.kafka, group)).filter((one) => one.topic === topic);
      return [...offsets].every(([partition, offset]) =>
        committed.some((one) => one.partition === partition && one.offset > offset),
      );
    },
  };
}

/**
 * The progress of a group that reads and commits. After a failover, a member may repeat records that were not
 * committed. It must not go back below offsets that the group has passed.
 */
export class GroupProgress implements Progress {
  readonly name: string;
  readonly topic: string;
  readonly #commits: Progress;
  readonly #readsOfMembers: () => readonly (readonly Place[])[];
  /** The offsets that the group has passed, each with the number of records that each member had read by then. */
  readonly #marks: { readonly offsets: ReadonlyMap<number, number>; readonly readCounts: readonly number[] }[] = [];

  constructor(commits: Progress, readsOfMembers: () => readonly (readonly Place[])[]) {
    this.name = commits.name;
    this.topic = commits.topic;
    this.#commits = commits;
    this.#readsOfMembers = readsOfMembers;
  }

  async hasPassed(offsets: ReadonlyMap<number, number>): Promise<boolean> {
    if (!(await this.#commits.hasPassed(offsets))) return false;
    // The commit alone is not enough, because the member's output may arrive after it.
    const reads = this.#readsOfMembers();
    if (!(await recordProgress(this.name, this.topic, () => reads.flat()).hasPassed(offsets))) return false;
    this.#marks.push({ offsets, readCounts: reads.map(({ length }) => length) });
    return true;
  }

  assertNeverWentBack(): void {
    const reads = this.#readsOfMembers();
    assert.ok(this.#marks.length > 0, `the progress of ${this.name} was never awaited`);
    for (const { offsets, readCounts } of this.#marks) {
      const later = reads.flatMap((places, member) => places.slice(readCounts[member]));
      const [partition = 0, offset] =
        later.find(([inPartition = 0, at = 0]) => at < (offsets.get(inPartition) ?? 0)) ?? [];
      assert.ok(
        offset === undefined,
        `${this.name} read offset ${offset} of partition ${partition} after it had committed ${offsets.get(partition)}`,
      );
    }
  }
}
