export const DEMOTION_MAX = 31;

/**
 * A priority and a demotion in one number, which equals the priority if there is no demotion. Marks, slots, leases and
 * histories keep this number. Its size says nothing about the order.
 */
export type FinePriority = number;

export const finePriority = (priority: number, demotion = 0): FinePriority => priority | (demotion << 4);

export const priorityIn = (fine: FinePriority): number => fine & 15;

export const demotionIn = (fine: FinePriority): number => fine >> 4;

export const finePriorityOf = (
  job: { readonly priority: number; readonly demotion?: number | undefined } | undefined,
): FinePriority => finePriority(job?.priority ?? 0, job?.demotion);
