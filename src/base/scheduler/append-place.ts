import type { EndAppend } from "./append-window.ts";
import type { ClientLane } from "./client-lane.ts";

/** Further lanes wait with these, because one turn serves all writers of the partition. */
const LANES_MAX = 16;

/**
 * The place of one partition in the window of appends. The partition waits in the lanes of its writers, and the first
 * turn of any of them counts. It holds at most one place, so a stuck partition cannot fill the window.
 */
export class AppendPlace {
  readonly #granted: () => void;
  #waitsIn: ClientLane[] | undefined;
  #end: EndAppend | undefined;

  /** @param granted may be called within `ask`, or when nothing is left to append; it must lead to `leave` */
  constructor(granted: () => void) {
    this.#granted = granted;
  }

  get isHeld(): boolean {
    return this.#end !== undefined;
  }

  /** Whether a further `ask` would have no effect. */
  get isSaturated(): boolean {
    return this.isHeld || this.#waitsIn?.length === LANES_MAX;
  }

  /** See `ClientLane.append`. */
  ask(lane: ClientLane, hasBegun = false): void {
    if (this.isSaturated || this.#waitsIn?.includes(lane) === true) return;
    this.#waitsIn = [...(this.#waitsIn ?? []), lane];
    lane.append((end) => {
      this.#waitsIn = this.#waitsIn?.length === 1 ? undefined : this.#waitsIn?.filter((other) => other !== lane);
      if (this.isHeld) return end(false);
      this.#end = end;
      this.#granted();
    }, hasBegun);
  }

  /** Does nothing unless the place is held. */
  leave(isWritten: boolean): void {
    const end = this.#end;
    this.#end = undefined;
    end?.(isWritten);
  }
}
