/** The steps in an entry of kind `transaction`. Each is checked when it is applied. */
import type { TransactionId } from "../../../../base/transaction-id.ts";
import type { JobsProgress } from "../transactions-port.ts";

export interface HeldOffset {
  readonly group: string;
  readonly generation: number;
  readonly offset: number;
}

export type ParticipantStep = TransactionId &
  /** Keeps an offset until the transaction ends. `since` is as in the claim of a group. */
  (
    | ({ readonly kind: "hold-offset"; readonly since: number; readonly firstOffset?: number | undefined } & HeldOffset)
    /** Keeps jobs in their lease until the transaction ends. */
    | ({ readonly kind: "hold-jobs" } & JobsProgress)
    /** Ends the transaction if it is open. */
    | { readonly kind: "marker"; readonly commit: boolean }
  );

export type ParticipantResult =
  | { readonly kind: "accepted" }
  /** Another transaction holds an offset of the group. */
  | { readonly kind: "busy" }
  | { readonly kind: "stale"; readonly generation: number }
  | { readonly kind: "processed"; readonly committed: number }
  | { readonly kind: "lost"; readonly offsets: readonly number[] };
