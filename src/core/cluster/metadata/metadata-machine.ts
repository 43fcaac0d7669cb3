import { QuireError } from "../../../base/errors.ts";
import type { LogIndex } from "../../../base/ids.ts";
import type { Scheduler } from "../../../base/scheduler/scheduler.ts";
import { runSliced } from "../../../base/scheduler/sliced.ts";
import { EntryKind, type Frame, type ReadDetail, type StateMachine } from "../../replica/replica-ports.ts";
import type { FoundingRecord } from "../formation/cluster-membership.ts";
import type { MetadataChange } from "./metadata-change.ts";
import { decodeCommand } from "./metadata-command.ts";
import { NO_CHANGE } from "./metadata-section.ts";
import { MetadataState } from "./metadata-state.ts";
import type { ProtocolSection } from "./protocol-sections.ts";
import type { SectionKey } from "./section-key.ts";

type Lanes = Pick<Scheduler, "background" | "replication">;

/** A command that this broker has proposed. `outcome` is set when the entry at `index` is applied. */
export interface Expectation {
  readonly index: LogIndex;
  outcome: { readonly result: unknown } | { readonly refusal: QuireError } | undefined;
}

/**
 * The state machine of the cluster metadata's replica on this broker. It also keeps the outcomes of the commands that
 * this broker has proposed.
 */
export class MetadataMachine implements StateMachine {
  readonly detail: ReadDetail = "whole";
  readonly state: MetadataState;
  readonly #watchers = new Set<(change: MetadataChange) => void>();
  readonly #expected = new Map<LogIndex, Expectation>();
  readonly #scheduler: Lanes | undefined;
  /** The result of `prepareRestore`. */
  #prepared: { readonly bytes: Buffer; readonly adopt: () => void } | undefined;

  /** @param scheduler without it, snapshots are written and read in one go */
  constructor(founding: FoundingRecord, protocols?: readonly SectionKey<ProtocolSection>[], scheduler?: Lanes) {
    this.#scheduler = scheduler;
    this.state = new MetadataState(founding, protocols);
  }

  /**
   * Applies an entry. A refused command changes nothing, on any broker.
   * @throws QuireError UNSUPPORTED for a command of a newer release, which stops the replica
   */
  apply(frame: Frame): void {
    // Some entries contain no command, such as the first entry of a term. Watchers are called nevertheless, because the
    // cluster view can become ready when such an entry is applied.
    if (frame.kind === EntryKind.command) this.#applyCommand(frame);
    else this.#notify(NO_CHANGE);
  }

  #applyCommand({ index, version, acceptedTimeMs, body }: Frame): void {
    const command = decodeCommand(body);
    const expectation = this.#expected.get(index);
    let change: MetadataChange;
    try {
      const applied = this.state.apply(command, version === 1 ? undefined : acceptedTimeMs, index);
      change = applied.change;
      if (expectation !== undefined) expectation.outcome = { result: applied.result };
    } catch (refusal) {
      // If this broker skipped a command of a newer release, its state would differ from that of the other brokers from
      // then on.
      if (!(refusal instanceof QuireError) || refusal.reason === "UNSUPPORTED") throw refusal;
      if (expectation !== undefined) expectation.outcome = { refusal };
      return;
    }
    this.#notify(change);
  }

  /** Unused sections of protocols are left out of snapshots, so the blank one is the same in every build. */
  blank(): Buffer {
    return new MetadataState(this.state.founding).snapshot();
  }

  snapshot(): Buffer {
    return this.state.snapshot();
  }

  snapshotLater(): () => Promise<Buffer> {
    const lane = this.#scheduler?.background("checkpoints");
    if (lane !== undefined) {
      const slices = this.state.snapshotInSlices();
      return () => runSliced(lane, slices);
    }
    const bytes = this.snapshot();
    return async () => bytes;
  }

  async prepareRestore(bytes: Buffer): Promise<void> {
    const lane = this.#scheduler?.replication;
    // After a failure, `restore` reads the snapshot again, and throws.
    const adopt = lane && (await runSliced(lane, this.state.restoreInSlices(bytes)).catch(() => undefined));
    this.#prepared = adopt && { bytes, adopt };
  }

  restore(bytes: Buffer): void {
    const before = [...this.state.sections.groups.all.keys()];
    const prepared = this.#prepared;
    this.#prepared = undefined;
    if (prepared?.bytes === bytes) prepared.adopt();
    else this.state.restore(bytes);
    const groups = new Set([...before, ...this.state.sections.groups.all.keys()]);
    this.#notify({ all: true, brokers: true, replicaSets: [], topics: [], groups: [...groups] });
  }

  /**
   * Stores the outcome of the entry at this log index in the returned object when the entry is applied. Must be called
   * before the entry can be applied, and followed by `forget`.
   */
  expect(index: LogIndex): Expectation {
    const expectation: Expectation = { index, outcome: undefined };
    this.#expected.set(index, expectation);
    return expectation;
  }

  /** Discards an expectation. If a proposal of a later term has the same log index, its expectation is kept. */
  forget(expectation: Expectation): void {
    if (this.#expected.get(expectation.index) === expectation) this.#expected.delete(expectation.index);
  }

  /**
   * Calls `changed` synchronously after each applied entry and each restored snapshot, but not after a refused command.
   * The returned function ends the calls.
   */
  watch(changed: (change: MetadataChange) => void): () => void {
    this.#watchers.add(changed);
    return () => this.#watchers.delete(changed);
  }

  #notify(change: MetadataChange): void {
    for (const changed of this.#watchers) changed(change);
  }
}
