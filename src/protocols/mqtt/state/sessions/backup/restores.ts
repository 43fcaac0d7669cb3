import type { Cut, Refusal, StepOf } from "../steps.js";
import { type ImportTarget, importRows } from "./import-rows.js";
import { savedLimits } from "./saved-rows.js";

export interface RestoreState {
  staged?:
    | { readonly origin: string; readonly pages: string[]; readonly untilMs: number; readonly bytes: number }
    | undefined;
  /**
   * The last complete restore. Its sources were mapped after their records had arrived, so their first offsets do not
   * apply to its positions.
   */
  done?: { readonly origin: string; readonly lost: number; readonly firstOffsets: Cut };
}

/**
 * Applies the steps of a restore. All subscriptions of a coordinator share its positions, so it must have none of its
 * own.
 */
export class Restores {
  state: RestoreState = {};
  readonly #tables: ImportTarget;

  constructor(tables: ImportTarget) {
    this.#tables = tables;
  }

  get #isInUse(): boolean {
    return this.#tables.backlogs.lists.size > 0;
  }

  stage({ origin, number, page }: StepOf<"stage">): Refusal | undefined {
    const { state } = this;
    const { ledger } = this.#tables;
    if (state.done?.origin === origin) return undefined;
    if (this.#isInUse) return "in use";
    const staged =
      state.staged?.origin === origin
        ? state.staged
        : { origin, pages: [] as string[], untilMs: ledger.time.latestMs + savedLimits.stagedMs, bytes: 0 };
    if (number !== staged.pages.length) return number < staged.pages.length ? undefined : "unknown";
    const bytes = staged.bytes + Buffer.byteLength(page);
    if (bytes > savedLimits.stagedBytes) return "full";
    staged.pages.push(page);
    state.staged = { ...staged, bytes };
    // A state without a serial counts as empty, and gets no snapshot.
    ledger.nextSerial();
    return undefined;
  }

  restore({ origin, pages, partitions, others, mappingsVersion = 0 }: StepOf<"restore">): Refusal | undefined {
    const { staged, done } = this.state;
    const { positions } = this.#tables.backlogs;
    if (done?.origin === origin) return undefined;
    if (this.#isInUse) return "in use";
    if (staged?.origin !== origin || staged.pages.length !== pages) return "unknown";
    for (const [source, offset] of others) positions.set(source, offset);
    // A partition that the pages do not name was added after them.
    for (const { id } of partitions) positions.set(id, 0);
    const lost = importRows(this.#tables, staged.pages, partitions, mappingsVersion);
    this.state = { done: { origin, lost, firstOffsets: partitions.map(({ id, firstOffset }) => [id, firstOffset]) } };
    return undefined;
  }

  /** Forgets the pages of a restore that was given up, or can no longer succeed. */
  expire(): void {
    const { staged } = this.state;
    if (staged !== undefined && (this.#isInUse || staged.untilMs < this.#tables.ledger.time.earliestMs))
      this.state.staged = undefined;
  }
}
