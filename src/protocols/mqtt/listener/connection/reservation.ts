import type { RequestBudget } from "../../../../server/listener/request-budget.js";

/** The memory of the request budget for one large packet. */
export class Reservation {
  /** The time for which other clients have waited while the packet was arriving. */
  neededMs = 0;
  state: "waiting" | "reading" | "read" | "aside";
  readonly #budget: RequestBudget;
  readonly #bytes: number;
  readonly #granted: () => void;

  constructor(budget: RequestBudget, bytes: number, granted: () => void) {
    this.#budget = budget;
    this.#bytes = bytes;
    this.#granted = () => {
      this.state = "reading";
      granted();
    };
    this.state = budget.take(bytes, this.#granted) ? "reading" : "waiting";
  }

  /** Keeps the memory of a complete packet that waits, if possible where it delays no other client. */
  setAside(): void {
    if (this.state === "reading") this.state = this.#budget.setAside(this.#bytes) ? "aside" : "read";
  }

  release(): void {
    if (this.state === "waiting") return this.#budget.cancel(this.#granted);
    if (this.state === "aside") this.#budget.takeBack(this.#bytes);
    this.#budget.release(this.#bytes);
  }
}
