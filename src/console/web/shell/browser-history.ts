/**
 * Keeps the browser's history, so that Back closes a dialog instead of changing the page behind it.
 *
 * The first dialog of a page adds a second entry with the same address. That entry stays when the dialog closes in
 * another way, because `history.back()` is asynchronous and would race with the next link or dialog. Without an open
 * dialog, Back and Forward pass over the pair of entries in one step.
 */
import { browserClock } from "../browser-clock.ts";

/** The state of an entry that belongs to a pair. */
interface Paired {
  readonly pairId: string;
  readonly role: "page" | "dialog";
}

const readEntry = () => ({ state: history.state as Paired | null, address: location.href });

/** The present entry. The event `popstate` does not say which entry the browser has left. */
let entry = readEntry();
let pairs = 0;
/** Returns whether a dialog was open. */
let closeDialog = (): boolean => false;

export function enterDialog(close: () => boolean): void {
  closeDialog = close;
  if (entry.state?.role === "dialog") return;
  // The entries outlive a reload, and the counter does not.
  const pairId = `${browserClock.wallMs()} ${++pairs}`;
  history.replaceState({ pairId, role: "page" } satisfies Paired, "");
  // Closing a later dialog must not scroll to the place at which the first one has opened.
  history.scrollRestoration = "manual";
  history.pushState({ pairId, role: "dialog" } satisfies Paired, "");
  history.scrollRestoration = "auto";
  entry = readEntry();
}

export function enterPage(address: string): void {
  closeDialog();
  history.scrollRestoration = "auto";
  history.pushState(null, "", address);
  entry = readEntry();
}

export function replaceAddress(address: string): void {
  history.replaceState(history.state, "", address);
  entry = readEntry();
}

/** Must be called for each `popstate`. Returns where the browser has arrived. */
export function followTraversal(): "same page" | "other page" {
  const left = entry;
  entry = readEntry();
  const hadDialog = closeDialog();
  const { state } = entry;
  if (state === null || state.pairId !== left.state?.pairId) return "other page";
  // The parameters may have changed since the pair was created.
  replaceAddress(left.address);
  if (!hadDialog) history.go(state.role === "page" ? -1 : 1);
  return "same page";
}
