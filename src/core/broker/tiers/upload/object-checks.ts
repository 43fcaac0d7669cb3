import type { Logger } from "../../../../base/ports.ts";
import { StoreFailures } from "../../../../base/store-failures.ts";
import { keyOf } from "../objects/object-names.ts";
import { DamagedPart } from "../objects/pages.ts";
import type { StoredPart } from "../state/stored-part.ts";
import { tierLimits } from "../tiers-port.ts";
import { hasEntriesOf, isIntact } from "./repair.ts";
import type { TermWriter } from "./term-writer.ts";

const RECHECK_MS = { min: 1_000, max: 600_000 } as const;

/** Finds the damaged objects of a partition during one term of its leader. Uploads run meanwhile. */
export class ObjectChecks {
  /**
   * The log index through which objects were read back. The leader keeps its segments until then, so that it can repair
   * them.
   */
  checkedThrough = 0;
  readonly #writer: TermWriter;
  readonly #logger: Logger;
  readonly #suspects = new Map<string, StoredPart>();
  #recheck = { atMs: 0, pauseMs: RECHECK_MS.min as number };

  constructor(writer: TermWriter, logger: Logger) {
    this.#writer = writer;
    this.#logger = logger;
  }

  /** A reader has found damage. */
  suspect(part: StoredPart): void {
    const isKnown = this.#writer.state.damaged.some(({ name }) => name === part.name);
    if (!isKnown && this.#suspects.size < tierLimits.damagedObjects) this.#suspects.set(part.name, part);
  }

  /**
   * Reads back the objects whose segments have expired, those that readers suspect, and those that may have been
   * repaired.
   */
  async run(expired: number): Promise<void> {
    const failures = new StoreFailures();
    for (const part of this.#suspects.values()) {
      await failures.attempt(async () => {
        if (!(await isIntact(this.#writer, part))) await this.#markDamaged(part);
        this.#suspects.delete(part.name);
      });
    }
    await this.#recheckDamaged(failures);
    await this.#readBack(expired);
    failures.throwFirst();
  }

  async #readBack(expired: number): Promise<void> {
    const writer = this.#writer;
    const { state, replica, services, folder } = writer;
    this.checkedThrough = Math.max(this.checkedThrough, replica.log.logStart.index);
    for (const end = Math.min(expired, state.storedThrough()); this.checkedThrough < end && writer.isLed;) {
      const path = services.pages.pathTo(folder, state.parts, ({ last }) => last > this.checkedThrough);
      const part = (
        await path.catch((thrown: unknown) => (thrown instanceof DamagedPart ? [thrown.part] : Promise.reject(thrown)))
      ).at(-1);
      if (part === undefined) return;
      const isDamaged = (part.level > 0 || hasEntriesOf(writer, part)) && !(await isIntact(writer, part));
      if (isDamaged && !(await this.#markDamaged(part))) return;
      this.checkedThrough = part.last;
    }
  }

  /** Returns false if the list is full of objects that can be repaired. Others make room for those. */
  async #markDamaged(part: StoredPart): Promise<boolean> {
    const { state, services, folder } = this.#writer;
    const others = state.damaged.filter(({ name }) => name !== part.name);
    if (others.length >= tierLimits.damagedObjects) {
      const lost = others.findIndex((other) => !hasEntriesOf(this.#writer, other));
      if (lost < 0) return false;
      others.splice(lost, 1);
    }
    const { version } = state;
    await this.#writer.commit({ kind: "damaged", version, parts: [...others, part] });
    // A step of a round has come first and voided this one, or the part is missing because a round has dropped it.
    if (!state.damaged.some(({ name }) => name === part.name))
      return state.version === version || (await this.#markDamaged(part));
    this.#logger.error({ key: keyOf(folder, part.name) }, "an object in the store is missing or damaged");
    this.#recheck = { atMs: services.clock.monotonicMs() + RECHECK_MS.min, pauseMs: RECHECK_MS.min };
    return true;
  }

  async #recheckDamaged(failures: StoreFailures): Promise<void> {
    const { state, services } = this.#writer;
    const { atMs, pauseMs } = this.#recheck;
    if (state.damaged.length === 0 || services.clock.monotonicMs() < atMs) return;
    const intact = new Set<string>();
    for (const part of state.damaged)
      await failures.attempt(async () => (await isIntact(this.#writer, part)) && intact.add(part.name));
    const parts = state.damaged.filter(({ name }) => !intact.has(name));
    this.#recheck = { atMs: services.clock.monotonicMs() + pauseMs, pauseMs: Math.min(2 * pauseMs, RECHECK_MS.max) };
    if (parts.length < state.damaged.length)
      await this.#writer.commit({ kind: "damaged", version: state.version, parts });
  }
}
