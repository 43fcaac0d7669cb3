import { KIB } from "../../../../base/limits.ts";
import type { Frame } from "../../../../base/records/frame.ts";
import type { Sliced } from "../../../../base/scheduler/sliced.ts";
import { decodeSteps } from "../../../../core/broker/formats/steps-codec.ts";
import type { ModuleState } from "../../../../core/broker/partition/partition-module.ts";
import type { Refusal, Step } from "./steps.ts";
import { Tables } from "./tables.ts";
import { decodeTables, decodeTablesInSlices, encodeTables, encodeTablesInSlices } from "./tables-snapshot.ts";

/** A state below this accounted size is encoded within a few milliseconds. */
const SLICED_BYTES_MIN = 256 * KIB;

/** The state of one partition of `$mqtt`. */
export class CoordinatorState implements ModuleState {
  /** A snapshot replaces them, which never happens to a leader. */
  tables = new Tables();
  /** One for each step of the last applied entry. */
  results: readonly (Refusal | undefined)[] = [];

  get isEmpty(): boolean {
    const { ledger, backlogs } = this.tables;
    return (
      ledger.counts.serial === 0 &&
      backlogs.lists.size === 0 &&
      backlogs.positions.size === 0 &&
      backlogs.fences.size === 0 &&
      backlogs.staged.length === 0
    );
  }

  apply({ body }: Frame): void {
    this.results = decodeSteps<Step>(body).map((step) => this.tables.apply(step));
  }

  encode(): Buffer {
    return encodeTables(this.tables);
  }

  encodeInSlices(): Sliced<Buffer> | undefined {
    const { bytes, outboxBytes } = this.tables.ledger.counts;
    const stagedBytes = this.tables.restores.state.staged?.bytes ?? 0;
    return bytes + outboxBytes + stagedBytes < SLICED_BYTES_MIN ? undefined : encodeTablesInSlices(this.tables);
  }

  decode(content: Buffer): void {
    this.tables = decodeTables(content);
  }

  *decodeInSlices(content: Buffer): Sliced<() => void> {
    const tables = yield* decodeTablesInSlices(content);
    return () => {
      this.tables = tables;
    };
  }

  clear(): void {
    this.tables = new Tables();
  }
}
