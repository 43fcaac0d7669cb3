/**
 * Records every acknowledgement, refusal, applied entry and read of a run, and checks that they do not contradict each
 * other.
 */

import assert from "node:assert/strict";
import { crc32 } from "node:zlib";
import type { LogIndex, Offset } from "../../../src/base/ids.ts";
import { EntryKind } from "../../../src/base/records/entry-kind.ts";
import { PartitionState } from "../../../src/core/broker/partition/partition-state.ts";
import type { LocalReplica } from "../../../src/core/replica/replica.ts";
import type { Committed, Frame } from "../../../src/core/replica/replica-ports.ts";
import { installedModules } from "../../../src/installed/state.ts";

export class Witness {
  /** The texts of acknowledged records, by offset. */
  readonly acknowledged = new Map<Offset, string>();
  /** The texts of records that were reported as not written. */
  readonly refused = new Set<string>();
  /** The committed entry at each log index. */
  readonly #applied = new Map<LogIndex, string>();
  readonly #texts = new Set<string>();
  /**
   * The texts of all proposals by the checksum of their body, because entries that are read from disk may be applied
   * without their body.
   */
  readonly #proposed = new Map<number, string>();
  /** Proposals without an answer. Those of a process that crashed are removed. */
  readonly #waiting = new Map<LocalReplica, Set<string>>();
  #lastAcknowledged = 0;
  unknown = 0;
  reads = 0;
  /** The number of record batches that were applied without their body. */
  outlines = 0;

  /** A partition's state machine whose applied entries are checked. */
  machine(): PartitionState {
    const machine = new PartitionState(installedModules);
    const apply = machine.apply.bind(machine);
    machine.apply = (frame) => {
      this.#applies(frame);
      apply(frame);
    };
    return machine;
  }

  /** The callback for a proposal with this text in its body. */
  answer(replica: LocalReplica, text: string, body: Buffer): (outcome: Committed | Error) => void {
    this.#proposed.set(crc32(body), text);
    const waiting = this.#waiting.get(replica) ?? new Set();
    this.#waiting.set(replica, waiting.add(text));
    return (outcome) => {
      assert.ok(waiting.delete(text), `${text} is answered once`);
      if (!(outcome instanceof Error)) this.#acknowledges(text, outcome);
      else if ("reason" in outcome && outcome.reason === "WRITE_OUTCOME_UNKNOWN") this.unknown += 1;
      else this.refused.add(text);
    };
  }

  /** The replica's process crashed, so its proposals get no answer. */
  died(replica: LocalReplica): void {
    this.#waiting.delete(replica);
  }

  /** A read begins. The returned function checks its result. */
  read(replica: LocalReplica): (index: LogIndex) => void {
    const atLeast = this.#lastAcknowledged;
    return (index) => {
      this.reads += 1;
      assert.ok(
        index >= atLeast,
        `a read through ${index} does not see the entry at ${atLeast}, acknowledged before it began`,
      );
      assert.ok(replica.appliedIndex >= index, "a read is answered once its index is applied");
    };
  }

  /** Checks at the end that all acknowledged records were applied, and no refused ones. */
  concludes(): void {
    for (const [{ replicaId }, waiting] of this.#waiting)
      assert.deepEqual([...waiting], [], `replica ${replicaId} answers everything before it ends`);
    for (const text of this.acknowledged.values())
      assert.ok(this.#texts.has(text), `${text} was acknowledged and is applied`);
    for (const text of this.refused) assert.ok(!this.#texts.has(text), `${text} was called unwritten and is applied`);
  }

  #acknowledges(text: string, { index, baseOffset, replicasOnDisk }: Committed): void {
    const other = this.acknowledged.get(baseOffset);
    assert.ok(other === undefined, `${text} and ${other} are acknowledged at offset ${baseOffset}`);
    assert.ok(
      this.#applied.get(index)?.endsWith(` ${text}`),
      `${text} is acknowledged at ${index}, which holds ${this.#applied.get(index)}`,
    );
    assert.ok(replicasOnDisk >= 0);
    this.acknowledged.set(baseOffset, text);
    if (index > this.#lastAcknowledged) this.#lastAcknowledged = index;
  }

  #applies({ index, term, kind, baseOffset, batch, body, omittedBytes }: Frame): void {
    if (omittedBytes !== undefined) this.outlines += 1;
    const content = omittedBytes === undefined ? body.toString().trimEnd() : this.#proposed.get(batch.crc32);
    assert.ok(content !== undefined, `entry ${index} is one that was proposed`);
    const text = kind === EntryKind.records ? content : body.toString("hex");
    const entry = `${term} ${kind} ${baseOffset} ${text}`;
    const before = this.#applied.get(index);
    assert.ok(before === undefined || before === entry, `entry ${index} is "${before}" and "${entry}"`);
    this.#applied.set(index, entry);
    if (kind === EntryKind.records) this.#texts.add(text);
  }
}
