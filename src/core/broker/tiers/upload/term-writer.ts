import { QuireError } from "../../../../base/errors.ts";
import { EntryKind, type Leadership, type Replica } from "../../../replica/replica-ports.ts";
import type { PartitionState } from "../../partition/partition-state.ts";
import { keyOf, nameOf, type ObjectName, type WriteId } from "../objects/object-names.ts";
import type { StoredPart } from "../state/stored-part.ts";
import { encodeTierStep, TierState, type TierStep } from "../state/tier-state.ts";
import type { TieredPartition, TierServices } from "./tier-services.ts";

/** Changes the store and the state of a partition during one term of its leader. Every method fails after that term. */
export class TermWriter implements TieredPartition {
  readonly services: TierServices;
  readonly replica: Replica;
  readonly folder: string;
  readonly machine: PartitionState;
  readonly state: TierState;
  readonly #leadership: Leadership;
  /**
   * Begins at the time, because a copy of the cluster may have the same term, and would overwrite the objects of this
   * one.
   */
  #writes: number;

  constructor({ services, replica, folder }: TieredPartition) {
    this.services = services;
    this.replica = replica;
    this.folder = folder;
    this.machine = replica.machine as PartitionState;
    this.state = this.machine.stateOf(TierState);
    this.#leadership = replica.leadership;
    this.#writes = Math.max(0, Math.floor(services.clock.wallMs()));
  }

  get isLed(): boolean {
    return this.#leadership.isLed && this.replica.serving && !this.services.stopped.aborted;
  }

  /**
   * Returns the id of a write to the store. Each attempt gets a new id, or the late deletion of a failed attempt could
   * remove a later one.
   */
  async nextId(): Promise<WriteId> {
    const generation = await this.services.claim.generation();
    this.#checkLed();
    return { generation, term: this.#leadership.term, number: this.#writes++ };
  }

  /** Stores a new object, and returns its name. */
  async put({ kind, first, last }: Pick<ObjectName, "kind" | "first" | "last">, content: Buffer): Promise<string> {
    const { store, view } = this.services;
    const named = { ...(await this.nextId()), kind, first, last, clusterId: view.clusterId };
    await store.put(keyOf(this.folder, nameOf(named)), content);
    if (kind === "page") await store.put(keyOf(this.folder, nameOf({ ...named, kind: "page-copy" })), content);
    return nameOf(named);
  }

  async delete(name: string): Promise<void> {
    await this.services.claim.checkAlone();
    await this.nextId();
    await this.services.store.delete(keyOf(this.folder, name));
  }

  /** Returns the replaced parts. */
  async splice(at: number, count: number, parts: readonly StoredPart[]): Promise<readonly StoredPart[]> {
    const replaced = this.state.parts.slice(at, at + count);
    await this.commit({ kind: "splice", version: this.state.version, at, count, parts });
    return replaced;
  }

  async commit(step: TierStep): Promise<void> {
    this.#checkLed();
    await new Promise<void>((resolve, reject) => {
      this.#leadership.propose({ kind: EntryKind.tierSteps, body: encodeTierStep(step) }, (outcome) =>
        outcome instanceof Error ? reject(outcome) : resolve(),
      );
    });
    this.#checkLed();
  }

  #checkLed(): void {
    if (!this.isLed) throw new QuireError("CANCELLED", "this broker no longer leads the partition");
  }
}
