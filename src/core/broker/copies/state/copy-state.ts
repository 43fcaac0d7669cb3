import { copyLimits } from "../../../../base/records/copied-batch.ts";
import { EntryKind } from "../../../../base/records/entry-kind.ts";
import { endOffsetOf, type Frame, isHiddenBatch } from "../../../../base/records/frame.ts";
import { ByteReader, ByteWriter } from "../../formats/bytes.ts";
import type { ModuleState, ModuleStates } from "../../partition/partition-module.ts";
import { QueueState } from "../../queues/state/queue-state.ts";
import { AbortedOffsets } from "../../transactions/participant/aborted-offsets.ts";

/** The producer epoch that marks a copied batch. No producer can send it. */
export const COPIED_EPOCH = -1;

/** The first text of an `origins` entry whose second text is a milestone. No origin is empty. */
export const MILESTONE_MARK = "";

/** Returns the texts of the `origins` entry that makes a copy of an attached partition. */
export const adoptionOf = (origin: string, attachedEnd: number): string[] => [
  MILESTONE_MARK,
  "",
  origin,
  String(attachedEnd),
];

export const isCopied = ({ batch }: Frame): boolean => batch.producerEpoch === COPIED_EPOCH;

/** Whose copy a partition is, and whether anything else was written to it. */
export class CopyState implements ModuleState {
  /**
   * The ids of the source topic and of its own origins. Set once, while the partition is empty or has only attached
   * records. Milestones follow them.
   */
  origins: readonly string[] = [];
  /** All offsets before this one were written as copies. The first other record stops it for ever. */
  copiedEnd = 0;
  readonly #states: ModuleStates;

  constructor(states: ModuleStates) {
    this.#states = states;
  }

  get isEmpty(): boolean {
    return this.origins.length === 0 && this.copiedEnd === 0;
  }

  apply(entry: Frame, logStartOffset: number): void {
    if (entry.kind === EntryKind.origins) {
      const origins = readOrigins(new ByteReader(entry.body));
      const [first, milestone = "", adopter, attachedEnd] = origins;
      if (first === MILESTONE_MARK && adopter !== undefined) this.#adopt(adopter, Number(attachedEnd), entry);
      else if (first === MILESTONE_MARK)
        this.origins = this.takes(milestone) ? [...this.origins, milestone] : this.origins;
      else if (this.origins.length === 0 && entry.baseOffset === 0) this.origins = origins;
      return;
    }
    const end = endOffsetOf(entry);
    if (entry.baseOffset === this.copiedEnd) this.copiedEnd = end;
    if (entry.kind !== EntryKind.gap) return;
    this.#states.stateOf(AbortedOffsets).addGap({ from: entry.baseOffset, to: end }, logStartOffset);
    if (!isHiddenBatch(entry)) this.#states.find(QueueState)?.omit(entry.baseOffset, end);
    else if (entry.recordIndex !== undefined) this.#states.stateOf(QueueState).apply(entry, logStartOffset);
  }

  takes(milestone: string): boolean {
    const { origins } = this;
    return (
      milestone !== "" && origins.length > 0 && origins.length < copyLimits.origins && !origins.includes(milestone)
    );
  }

  encode(): Buffer {
    const writer = new ByteWriter();
    writer.number(this.copiedEnd);
    return Buffer.concat([writer.written, encodeOrigins(this.origins)]);
  }

  decode(content: Buffer): void {
    const reader = new ByteReader(content);
    this.copiedEnd = reader.number();
    this.origins = readOrigins(reader);
  }

  clear(): void {
    this.origins = [];
    this.copiedEnd = 0;
  }

  #adopt(origin: string, attachedEnd: number, { baseOffset }: Frame): void {
    if (this.origins.length > 0 || baseOffset !== attachedEnd) return;
    this.origins = [origin];
    this.copiedEnd = attachedEnd;
  }
}

/** Encodes the body of an `origins` entry: one text after the other. */
export function encodeOrigins(origins: readonly string[]): Buffer {
  const writer = new ByteWriter();
  for (const origin of origins) writer.text(origin);
  return writer.written;
}

/** @throws QuireError LOG_CORRUPT */
export function readOrigins(reader: ByteReader): string[] {
  const origins: string[] = [];
  while (reader.hasMore) origins.push(reader.text());
  return origins;
}
