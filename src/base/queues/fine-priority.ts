/**
 * A queue group has ten priorities, and an AMQP queue up to 256. A job's **demotion** orders it among the jobs of its
 * priority: lower demotions leave first. Only lanes that are first in, first out obey it, and workers never see it.
 *
 * It counts downwards so that a job without one, such as a job from before feature level 10, is not overtaken by a
 * later job of its priority.
 */
import { features, supports } from "../feature-level.ts";
import type { NodeId } from "../ids.ts";
import { metadataNotRead } from "../refusals.ts";

export const DEMOTION_MAX = 31;

/**
 * A priority and a demotion in one number, which equals the priority if there is no demotion. Marks, slots, leases and
 * histories keep this number. Its size says nothing about the order.
 */
export type FinePriority = number;

export const finePriority = (priority: number, demotion = 0): FinePriority => priority | (demotion << 4);

export const priorityIn = (fine: FinePriority): number => fine & 15;

export const demotionIn = (fine: FinePriority): number => fine >> 4;

/** For a leader that has read a record. An attached topic may have demotions before all brokers understand them. */
export function finePriorityOf(
  job: { readonly priority: number; readonly demotion?: number | undefined } | undefined,
  view: { readonly ready: boolean; readonly featureLevel: number },
): FinePriority {
  // A broker that has just started may still see an old level, which must not change the order of stored jobs.
  if (job?.demotion === undefined || (view.ready && !supports(view, features.finePriorities)))
    return job?.priority ?? 0;
  return finePriority(job.priority, job.demotion);
}

/**
 * Whether a new record keeps its demotion. A broker that has just started must not guess: the demotion would reach
 * leases, where a broker of a lower level takes it for a priority.
 *
 * @throws QuireError NOT_READY
 */
export function storesDemotions(view: {
  readonly ready: boolean;
  readonly featureLevel: number;
  readonly self: NodeId;
}): boolean {
  if (supports(view, features.finePriorities)) return true;
  if (!view.ready) throw metadataNotRead(view.self);
  return false;
}
