import { finish, type Sliced } from "../../../../../base/scheduler/sliced.ts";
import type { DropReason } from "../../../model/losses.ts";
import { mqttLimits } from "../../../model/mqtt-limits.ts";
import { type ImportTarget, importRows } from "./import-rows.ts";
import type { RestorePlan } from "./restore-steps.ts";

const keyOf = ({ origin, pages, partitions, mappingsVersion = 0 }: RestorePlan): string =>
  JSON.stringify([origin, pages, partitions, mappingsVersion]);

/**
 * The sessions of a restore, built in slices in tables of their own. The result depends only on the pages and the plan,
 * so a draft is no replicated state: a replica that lacks slices, as after a snapshot, builds them in `moveTo`.
 */
export class RestoreDraft {
  readonly #key: string;
  readonly #tables: ImportTarget;
  readonly #slices: Sliced<void>;
  #lost = 0;
  #isComplete = false;

  /** @param tables empty ones */
  constructor(tables: ImportTarget, pages: readonly string[], plan: RestorePlan) {
    this.#key = keyOf(plan);
    this.#tables = tables;
    this.#slices = this.#build(pages, plan);
  }

  get isComplete(): boolean {
    return this.#isComplete;
  }

  isFor(plan: RestorePlan): boolean {
    return keyOf(plan) === this.#key;
  }

  advance(): void {
    this.#slices.next();
  }

  /**
   * Moves everything into tables without subscriptions, which ends the draft.
   *
   * @returns the number of owed messages whose records are not restored
   */
  moveTo(target: ImportTarget): number {
    finish(this.#slices);
    const { ledger, backlogs, sessions, groups } = this.#tables;
    for (const [reason, count] of Object.entries(ledger.dropped)) target.ledger.drop(reason as DropReason, count, {});
    // A client that has connected meanwhile keeps its new session.
    for (const clientId of target.sessions.byClientId.keys()) sessions.delete(clientId);
    backlogs.tidy();

    for (const session of sessions.byClientId.values()) {
      session.sinceMs = target.ledger.time.latestMs;
      target.sessions.byClientId.set(session.clientId, session);
    }
    for (const [filter, group] of groups.byFilter) target.groups.byFilter.set(filter, group);
    target.backlogs.takeOver(backlogs);
    const { counts } = target.ledger;
    counts.serial = Math.max(counts.serial, ledger.counts.serial);
    for (const name of ["bytes", "flights", "receivedIds"] as const) counts[name] += ledger.counts[name];
    return this.#lost;
  }

  *#build(pages: readonly string[], { partitions, mappingsVersion = 0 }: RestorePlan): Sliced<void> {
    // Only a log below feature level 10 restores without a draft, and it has no large sessions.
    const subscriptionsMax = mqttLimits.largeSession.subscriptions;
    this.#lost = yield* importRows(this.#tables, pages, partitions, { mappingsVersion, subscriptionsMax });
    yield;
    this.#tables.backlogs.tidy();
    this.#isComplete = true;
  }
}
