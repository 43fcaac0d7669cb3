import { assert, assertSafeInteger } from "../../../base/assert.ts";
import { type Offset, offset } from "../../../base/ids.ts";
import type { Frame } from "../../replica/replica-ports.ts";
import type { ModuleState } from "../partition/partition-module.ts";
import { decodeGroupOffsetsEntry, type GroupOffsetChange, type GroupOffsetsEntry } from "./group-offsets-entry.ts";

/** The state of one consumer group in a partition. */
export interface GroupOffset {
  /** The committed offset, at which the group continues. Undefined if the group has none. */
  readonly offset: Offset | undefined;
  /** The generation of the last accepted change. Changes from older generations are ignored. */
  readonly generation: number;
  /**
   * The time at which the offset last changed, by the leader's clock, in milliseconds since 1970; 0 if the group has
   * committed no offset.
   */
  readonly committedMs: number;
}

/** The effect of one `GroupOffsetChange`. */
export interface GroupOffsetDecision {
  /** False if the change was ignored: it came from an older generation, or the group to forget is unknown. */
  readonly accepted: boolean;
  readonly after: GroupOffset | undefined;
}

const GROUP_BYTES = 1 + 8 + 8 + 8;
const NO_OFFSET = -1;

/**
 * The committed offsets of consumer groups in a partition. A change from an older generation has no effect, and only a
 * reset moves an offset back. These rules are checked when an entry is applied. All replicas therefore reach the same
 * state, and the rules hold even if the leader's cluster metadata is out of date.
 */
export class GroupOffsetTable implements ModuleState {
  readonly #groups = new Map<string, GroupOffset>();
  #decisions: readonly GroupOffsetDecision[] = [];

  get size(): number {
    return this.#groups.size;
  }

  get isEmpty(): boolean {
    return this.size === 0;
  }

  /**
   * The effects of the last applied entry, one for each of its changes. The leader reads them when it learns the
   * outcome of its proposal.
   */
  get decisions(): readonly GroupOffsetDecision[] {
    return this.#decisions;
  }

  get(group: string): GroupOffset | undefined {
    return this.#groups.get(group);
  }

  entries(): Iterable<readonly [group: string, groupOffset: GroupOffset]> {
    return this.#groups;
  }

  apply({ body, baseOffset }: Frame): void {
    this.applyChanges(decodeGroupOffsetsEntry(body), baseOffset);
  }

  /** Applies the changes of an entry. `nextOffset` is the offset of the next record after this entry. */
  applyChanges({ nowMs, changes }: GroupOffsetsEntry, nextOffset: Offset): void {
    this.#decisions = changes.map((change) => {
      const accepted = this.#applyChange(change, nowMs, nextOffset);
      return { accepted, after: this.get(change.group) };
    });
  }

  #applyChange(change: GroupOffsetChange, nowMs: number, nextOffset: Offset): boolean {
    const { group, generation } = change;
    const known = this.#groups.get(group);
    if (change.kind === "forget") {
      if (known === undefined || known.generation > generation) return false;
      return this.#groups.delete(group);
    }
    if (known !== undefined && known.generation > generation) return false;
    if (change.kind === "claim") {
      const inherits = known !== undefined && known.generation > change.since;
      this.#groups.set(group, inherits ? { ...known, generation } : { offset: undefined, generation, committedMs: 0 });
      return true;
    }
    // Even a faulty proposal must not commit an offset beyond the last record.
    const committed = offset(Math.min(change.offset, nextOffset));
    const hasMoved =
      known?.offset === undefined || (change.kind === "reset" ? committed !== known.offset : committed > known.offset);
    this.#groups.set(
      group,
      hasMoved ? { offset: committed, generation, committedMs: nowMs } : { ...known, generation },
    );
    return true;
  }

  clear(): void {
    this.#groups.clear();
    this.#decisions = [];
  }

  /** Encodes for each group: the length of its name, the name, generation, offset (-1 for none) and `committedMs`. */
  encode(): Buffer {
    let bytes = 0;
    for (const [group] of this.entries()) bytes += GROUP_BYTES + group.length;
    const into = Buffer.allocUnsafe(bytes);
    let at = 0;
    for (const [group, { generation, offset: committed = NO_OFFSET, committedMs }] of this.entries()) {
      at = into.writeUInt8(group.length, at);
      at += into.write(group, at, "latin1");
      for (const number of [generation, committed, committedMs]) at = into.writeBigInt64LE(BigInt(number), at);
    }
    return into;
  }

  decode(from: Buffer): void {
    this.clear();
    for (let at = 0; at < from.length;) {
      const length = from.readUInt8(at);
      const numbersAt = at + 1 + length;
      assert(numbersAt + 24 <= from.length, "the offset of a group in a snapshot is complete");
      const number = (i: number): number =>
        assertSafeInteger(Number(from.readBigInt64LE(numbersAt + 8 * i)), "number in a snapshot's group offsets");
      const committed = number(1);
      this.#groups.set(from.toString("latin1", at + 1, numbersAt), {
        offset: committed === NO_OFFSET ? undefined : offset(committed),
        generation: number(0),
        committedMs: number(2),
      });
      at = numbersAt + 24;
    }
  }
}
