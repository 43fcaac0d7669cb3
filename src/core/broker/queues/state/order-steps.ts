import type { GroupState } from "./group-state.ts";

/** A partition that has some keys of this one now: those whose hash modulo `divisor` is its number. */
export interface Descendant {
  readonly partition: number;
  readonly divisor: number;
  /** An offset of this partition. */
  readonly fence: number;
}

/** The steps of an ordered group or a served queue in a topic that has grown; see order/README.md. */
export type OrderStep =
  /** From now on, a job before the fence needs its key from this descendant. */
  | { readonly kind: "share-keys"; readonly group: number; readonly descendant: Descendant }
  /** The jobs of this partition wait for no ancestor any more. */
  | { readonly kind: "pass-ancestors"; readonly group: number };

export function applyOrderStep(group: GroupState, step: OrderStep): void {
  if (step.kind === "pass-ancestors") group.hasPassedAncestors = true;
  else {
    const others = group.descendants?.filter(({ partition }) => partition !== step.descendant.partition) ?? [];
    group.descendants = [...others, step.descendant];
  }
}
