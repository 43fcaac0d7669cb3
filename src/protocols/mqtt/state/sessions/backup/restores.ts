import { finish } from "../../../../../base/scheduler/sliced.ts";
import { mqttLimits } from "../../../model/mqtt-limits.ts";
import type { Cut, Refusal, StepOf } from "../steps.ts";
import { type ImportTarget, importRows } from "./import-rows.ts";
import { RestoreDraft } from "./restore-draft.ts";
import type { RestorePlan } from "./restore-steps.ts";
import { savedLimits } from "./saved-rows.ts";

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
  readonly #emptyTables: () => ImportTarget;
  /** Ends with each change of the staged pages. */
  #draft: RestoreDraft | undefined;

  constructor(tables: ImportTarget, emptyTables: () => ImportTarget) {
    this.#tables = tables;
    this.#emptyTables = emptyTables;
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
    this.#draft = undefined;
    // A state without a serial counts as empty, and gets no snapshot.
    ledger.nextSerial();
    return undefined;
  }

  draft(plan: RestorePlan): void {
    const pages = this.#pagesOf(plan);
    if (pages !== undefined && !this.#isInUse) this.#draftOf(pages, plan).advance();
  }

  /** Whether this replica has begun the draft of a plan, and needs more `draft` steps. */
  isDrafting(plan: RestorePlan): boolean {
    return this.#draft?.isComplete === false && this.#draft.isFor(plan) && !this.#isInUse;
  }

  restore(step: StepOf<"restore">): Refusal | undefined {
    const { origin, partitions, others, mappingsVersion = 0 } = step;
    if (this.state.done?.origin === origin) return undefined;
    if (this.#isInUse) return "in use";
    const pages = this.#pagesOf(step);
    if (pages === undefined) return "unknown";
    for (const [source, offset] of others) this.#tables.backlogs.positions.set(source, offset);
    const lost = step.usesDraft
      ? this.#draftOf(pages, step).moveTo(this.#tables)
      : finish(
          importRows(this.#tables, pages, partitions, {
            mappingsVersion,
            subscriptionsMax: mqttLimits.smallSession.subscriptions,
          }),
        );
    this.state = { done: { origin, lost, firstOffsets: partitions.map(({ id, firstOffset }) => [id, firstOffset]) } };
    this.#draft = undefined;
    return undefined;
  }

  /** Forgets the pages of a restore that was given up, or can no longer succeed. */
  expire(): void {
    const { staged } = this.state;
    if (staged !== undefined && (this.#isInUse || staged.untilMs < this.#tables.ledger.time.earliestMs)) {
      this.state.staged = undefined;
      this.#draft = undefined;
    }
  }

  /** Undefined unless all pages are staged. */
  #pagesOf({ origin, pages }: RestorePlan): readonly string[] | undefined {
    const { staged } = this.state;
    return staged?.origin === origin && staged.pages.length === pages ? staged.pages : undefined;
  }

  #draftOf(pages: readonly string[], plan: RestorePlan): RestoreDraft {
    if (!this.#draft?.isFor(plan)) this.#draft = new RestoreDraft(this.#emptyTables(), pages, plan);
    return this.#draft;
  }
}
