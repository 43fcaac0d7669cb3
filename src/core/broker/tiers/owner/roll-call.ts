import { QuireError } from "../../../../base/errors.ts";
import { delay } from "../../../../base/waiting.ts";
import { RetriedTask } from "../upload/retried-task.ts";
import type { OwnerServices } from "./claims.ts";

export const ROLL_CALL_PREFIX = "claims/roll-";

/** These are no settings, because all copies must agree on them. */
const LISTEN_MS = 5_000;
const ANSWER_MS = 2.5 * LISTEN_MS;
/** The other broker may be in the middle of a read, and then needs another read and a write. */
const ANSWER_REQUESTS = 3;

/**
 * Finds a running copy of this broker through the store. A process writes a random token, and any other process with
 * the same cluster and node id writes it back. Only one process at a time uses a data folder, so an answer proves a
 * copy. The late write of a dead process cannot contain the token.
 */
export class RollCall {
  readonly #services: OwnerServices;
  readonly #listening: RetriedTask;
  /** The start of all tokens of this process. */
  #caller: string | undefined;
  #calls = 0;
  #answered: string | undefined;
  #listenMs = 0;

  constructor(services: OwnerServices) {
    this.#services = services;
    this.#listening = new RetriedTask(services.clock, ({ message: why }) =>
      services.logger.warn({ why }, "could not look for copies of this cluster"),
    );
  }

  listen(): void {
    const { clock, store } = this.#services;
    if (clock.monotonicMs() < this.#listenMs) return;
    void this.#listening.run(async () => {
      this.#listenMs = clock.monotonicMs() + LISTEN_MS;
      const token = await this.#read("call");
      if (token === undefined || token === this.#answered || token.split(" ")[0] === this.#caller) return;
      await store.put(this.#keyOf("answer"), Buffer.from(token));
      this.#answered = token;
    });
  }

  /** @throws QuireError STORE_UNAVAILABLE; CANCELLED if another call has replaced this one */
  async findsCopy(): Promise<boolean> {
    const { clock, store, random } = this.#services;
    this.#caller ??= random.uuid();
    const token = `${this.#caller} ${this.#calls++}`;
    const beganMs = clock.monotonicMs();
    await store.put(this.#keyOf("call"), Buffer.from(token));
    // The read only measures the store.
    await this.#read("call");
    await delay(clock, ANSWER_MS + ANSWER_REQUESTS * (clock.monotonicMs() - beganMs));
    if ((await this.#read("answer")) === token) return true;
    if ((await this.#read("call")) === token) return false;
    throw new QuireError("CANCELLED", "another process has interrupted the search for copies of this cluster");
  }

  async #read(kind: "call" | "answer"): Promise<string | undefined> {
    return (await this.#services.store.get(this.#keyOf(kind)))?.toString();
  }

  #keyOf(kind: "call" | "answer"): string {
    const { clusterId, self } = this.#services.view;
    return `${ROLL_CALL_PREFIX}${kind}.${clusterId}.${self}`;
  }
}
