import type { OpenBytePipe } from "../../../../../base/byte-pipe.ts";
import { QuireError } from "../../../../../base/errors.ts";
import { notConnected } from "../../../../../base/refusals.ts";
import type { TemporaryRouting } from "../temporary-parts.ts";
import { stopping } from "./dialer.ts";
import { GuestSession, type GuestSessionOptions } from "./guest-session.ts";

type Answerers = Omit<GuestSessionOptions, "greeted" | "ended">;

/** The links that other brokers have opened to this one. */
export class Guests {
  readonly #view: TemporaryRouting["view"];
  readonly #answerers: Answerers;
  readonly #sessions = new Set<GuestSession>();
  #isClosed = false;

  constructor(view: TemporaryRouting["view"], answerers: Answerers) {
    this.#view = view;
    this.#answerers = answerers;
  }

  accept(pipe: OpenBytePipe): void {
    const session = new GuestSession(
      { ...this.#answerers, greeted: (by) => this.#replace(by), ended: (ended) => this.#sessions.delete(ended) },
      pipe,
    );
    this.#sessions.add(session);
    if (this.#isClosed) session.link.close(stopping());
  }

  /**
   * Must be called when the view changes. The stream of a frozen or cut-off broker would stay open for a long time, and
   * keep its deliveries.
   */
  dropLost(): void {
    for (const { hello, link } of this.#sessions)
      if (hello !== undefined && !this.#view.isAlive(hello.from)) link.close(notConnected(hello.from));
  }

  close(): void {
    this.#isClosed = true;
    for (const { link } of this.#sessions) link.close(stopping());
  }

  /**
   * A guest opens a link only after it has given up the former one, whose late messages must not follow those of the
   * new one.
   */
  #replace(by: GuestSession): void {
    for (const { hello, link } of this.#sessions) {
      if (link !== by.link && hello?.from === by.hello?.from && hello?.lane === by.hello?.lane)
        link.close(new QuireError("CANCELLED", "a newer link exists"));
    }
  }
}
