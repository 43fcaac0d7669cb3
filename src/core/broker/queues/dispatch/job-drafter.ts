import type { FlowState } from "../flows/flow-state.ts";
import type { Dispatcher } from "./dispatcher.ts";
import type { JobLoader } from "./job-loader.ts";
import type { JobWaitlists } from "./job-waitlists.ts";
import type { KeyReader } from "./key-reader.ts";
import type { LeaseDraft } from "./lease-draft.ts";
import { addTried } from "./restore-waitlists.ts";
import { isSuspect } from "./retry-rules.ts";
import type { UnfitJobs } from "./unfit-jobs.ts";

/**
 * `unread` and `alone` jobs must be put back: they need their record, or a lease of their own. A `parked` job waits for
 * its key in another partition, or for the end of a transaction that replaces it.
 */
type Outcome = "added" | "dropped" | "parked" | "unread" | "alone";

/** Adds a job from the waitlists to the draft of a lease, if it may still run. */
export class JobDrafter {
  /** The dispatcher sets this before it finds jobs, which saves a lookup for each. */
  flows: FlowState | undefined;
  readonly #dispatcher: Dispatcher;
  readonly #loader: JobLoader;
  readonly #keyReader: KeyReader;
  readonly #unfit: UnfitJobs;

  constructor(dispatcher: Dispatcher, loader: JobLoader, keyReader: KeyReader) {
    this.#dispatcher = dispatcher;
    this.#loader = loader;
    this.#keyReader = keyReader;
    this.#unfit = dispatcher.unfit;
  }

  consider(draft: LeaseDraft, waitlists: JobWaitlists, slot: number, nowMs: number): Outcome {
    const { state, leases, limits, consumers, group, partition, order, doomed } = this.#dispatcher;
    const { slots } = waitlists;
    const offset = slots.offsets[slot] as number;
    const job = state.tried.get(offset);
    if (!state.isWaiting(offset) || leases.granting.has(offset) || this.#unfit.has(offset) || limits?.isLeaving(offset))
      return "dropped";
    if (job !== undefined && waitlists.isFormerPlace(slot, job)) return "dropped";
    if (job !== undefined && job.dueMs > nowMs) {
      // Cluster time may have been set back.
      addTried(waitlists, offset, job);
      return "dropped";
    }
    const inFlow = this.flows?.jobs.get(offset);
    // A parent that was retried returns when its children have passed.
    if (inFlow !== undefined && inFlow.unmet > 0) return "dropped";
    // A job in the backlog lacks its mark if that was swept before this group began.
    if (partition.state.flowEntries.isBacklogged(offset)) return "dropped";
    if (partition.state.idEffects.isDoomed(offset)) {
      doomed.park(waitlists, slot);
      return "parked";
    }
    if (order?.park(waitlists, slot) === true) return "parked";
    const batch = this.#loader.find(offset);
    if (batch === undefined) {
      if (this.#loader.outage.leavesOut(offset)) return "dropped";
      this.#loader.load(offset, "next", waitlists);
      return "unread";
    }
    const at = batch.positionOf(offset);
    if (inFlow?.link.parent != null && inFlow.link.group === group.info.name) draft.wantsResults = true;
    const expiresMs = job?.mayExpire === false || limits !== undefined ? 0 : (batch.options(at)?.expiresMs ?? 0);
    if (this.#isUnfit(offset, batch.problem(at), expiresMs !== 0 && expiresMs <= nowMs)) return "dropped";
    if (job !== undefined && consumers === undefined && isSuspect(job, group.info.settings)) {
      if (draft.offsets.length > 0 || draft.hasCompany) return "alone";
      draft.isAlone = true;
    }
    const priority = slots.priorities[slot] as number;
    const attempts =
      job?.attempts || (consumers?.firstDelivery(draft, offset, priority, (batch.job(at)?.dueMs ?? 0) !== 0) ?? 0);
    draft.add(batch, offset, priority, slots.keys[slot] as number, attempts, expiresMs);
    if (waitlists.hasTenantLimits) draft.tenants.push(waitlists.tenantAt(slot));
    leases.granting.add(offset);
    draft.mustWait ||= partition.intake.mayReplace(offset);
    limits?.picked(offset);
    // The record is at hand now. The next job of the key would cost a read.
    if (waitlists.keys.lacksFingerprint(slot))
      waitlists.keys.identify(offset, this.#keyReader.fingerprintOf(batch, at), slots.keys[slot]);
    return "added";
  }

  #isUnfit(offset: number, problem: string | undefined, hasExpired: boolean): boolean {
    if (problem !== undefined) this.#unfit.unreadable(offset, problem);
    else if (hasExpired) this.#unfit.expired(offset);
    else return false;
    return true;
  }
}
