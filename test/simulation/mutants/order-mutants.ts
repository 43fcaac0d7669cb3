import { inMix, type Mutant, mutantsOf } from "./mutant.ts";

const mutant = mutantsOf("growth");

const ORDER = "core/broker/queues/order/fenced-order.ts";
const DESCENDANT = "core/broker/queues/order/descendant-keys.ts";

/** Mistakes in ordered queue groups and schedules across a fence. */
export const orderMutants: readonly Mutant[] = [
  mutant("the jobs of a child do not wait for its ancestors", [
    ORDER,
    "ancestor.holdsBack(offset, hash)) && !hasBegun",
    "false) && !hasBegun",
  ]),
  inMix(
    ["delays", "ordered queue group", "growth"],
    mutant("a late job overtakes the waiting jobs of a child", [
      DESCENDANT,
      "this.#turns.update(hashes && next)",
      "this.#turns.update()",
    ]),
  ),
];
