import type { JoinAnswer, SavedGroup, SyncAnswer } from "./classic-port.ts";
import type { Ticket } from "./roster.ts";

/** Why a group is stored. It comes back with the outcome. */
export type SaveCause =
  | { readonly kind: "assigned"; readonly generation: number }
  /** A static member has restarted in a stable group. `leader` is the id that the leader had before. */
  | {
      readonly kind: "replaced";
      readonly memberId: string;
      readonly ticket: Ticket;
      readonly leader: string;
      readonly canSkipAssignment: boolean;
    }
  | { readonly kind: "emptied" };

export type ClassicEffect =
  | { readonly kind: "answer-join"; readonly ticket: Ticket; readonly answer: JoinAnswer }
  | { readonly kind: "answer-sync"; readonly ticket: Ticket; readonly answer: SyncAnswer }
  /** The runner reports the outcome to `ClassicGroup.saved`. */
  | { readonly kind: "save"; readonly group: SavedGroup; readonly cause: SaveCause }
  /** For the log. */
  | { readonly kind: "rebalance"; readonly why: string };
