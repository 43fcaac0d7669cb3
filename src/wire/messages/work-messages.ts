/** The requests of the Work stream. They differ from the generated types only in having their results packed. */
import type { PackedResults } from "../../base/queues/packed-results.ts";
import type * as generated from "../generated/messages.ts";

export type SettlementMessage = Omit<generated.SettlementMessage, "results"> & { readonly results: PackedResults };

export type WorkRequest = Omit<generated.WorkRequest, "settlements"> & {
  readonly settlements: readonly SettlementMessage[];
};
