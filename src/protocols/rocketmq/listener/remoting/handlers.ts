import type { HandlerRow } from "./edge.js";

/** The requests that Quire serves, by their code. */
export const handlers: Readonly<Record<number, HandlerRow>> = {
  // Routes and sends.
  // Transactions.
  // Recalls.
  // Members, locks and offsets.
  // Pulls and failed messages.
};
