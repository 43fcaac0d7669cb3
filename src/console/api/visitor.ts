import type { Quire } from "../../client/index.ts";
import type { HttpError } from "./api-error.ts";
import type { SharedClient } from "./shared-client.ts";

/**
 * The sender of a request: one session, or all anonymous browsers together. Visitors share neither a client nor an
 * answer.
 */
export class Visitor {
  /** Differs from the key of every other visitor. It is no secret. */
  readonly key: string;
  /** Empty for anonymous browsers. */
  readonly user: string;
  readonly #client: SharedClient;
  readonly #ending = new AbortController();

  constructor({ key, user }: Pick<Visitor, "key" | "user">, client: SharedClient) {
    this.key = key;
    this.user = user;
    this.#client = client;
  }

  /** Aborted by `end`. */
  get signal(): AbortSignal {
    return this.#ending.signal;
  }

  /** Calls `run` with the visitor's client. @throws the reason of `end`, or the error of `run` */
  async use<Result>(run: (quire: Quire) => Promise<Result>): Promise<Result> {
    this.signal.throwIfAborted();
    try {
      return await this.#client.use(run);
    } catch (thrown) {
      this.signal.throwIfAborted();
      throw thrown;
    }
  }

  /** Closes the client for good. Requests that are under way fail with `reason`. */
  end(reason: HttpError): Promise<void> {
    this.#ending.abort(reason);
    return this.#client.close();
  }
}
