import { toQuireError } from "../../../../base/errors.js";
import type { Timer } from "../../../../base/ports.js";
import { ancestorsOf } from "../../../../base/topics/growth.js";
import type { Dispatcher } from "../dispatch/dispatcher.js";
import type { KeyOrder } from "../dispatch/key-order.js";
import type { Descendant } from "../state/order-steps.js";
import { KeySet } from "./key-set.js";
import { hasBegun } from "./key-states.js";
import type { HeldKeysAnswer, HeldKeysRequest } from "./order-port.js";
import { relativeAt } from "./relative-at.js";

/** A job that is delayed for a month costs one request in this time. */
const WAIT_MS = 30_000;
const RETRY_MS_MIN = 20;
const RETRY_MS_MAX = 1_000;
/**
 * With more busy keys, the ancestor gets no confirmation until some are done. Failed jobs and dead letters hold fewer,
 * because of `queueLimits.triedBytesPerPartition`.
 */
const BUSY_KEYS_MAX = 250_000;

/** The request in progress. */
interface Question {
  /** The leader of the ancestor and the fence, as they were known. */
  readonly addressee: string;
  /** The jobs whose keys were reported as busy. */
  readonly begun: readonly number[];
}

/** The keys that one ancestor holds, as the leader of a descendant knows them. A new leader assumes all. */
export class AncestorKeys {
  readonly partition: number;
  held = KeySet.ALL;
  hasPassed = false;
  remaining: number | undefined;
  readonly #dispatcher: Dispatcher;
  readonly #changed: () => void;
  #version: string | undefined;
  /** The last version after whose arrival this broker has confirmed its leadership. */
  #confirmed: string | undefined;
  /** Only the answer to the newest question counts, because an older one may arrive later. */
  #question: Question | undefined;
  #retry: Timer | undefined;
  #retryMs = RETRY_MS_MIN;

  constructor(dispatcher: Dispatcher, partition: number, changed: () => void) {
    this.partition = partition;
    this.#dispatcher = dispatcher;
    this.#changed = changed;
  }

  /** This partition as the ancestor sees it. Undefined until the fence is recorded. */
  get descendant(): Descendant | undefined {
    const { services, topic, partition } = this.#dispatcher.partition;
    const growths = services.view.topic(topic)?.growths;
    const fence = ancestorsOf({ growths }, partition).find((each) => each.partition === this.partition)?.fence;
    const divisor = growths?.find(({ to }) => partition < to)?.to;
    return fence == null || divisor === undefined ? undefined : { partition, divisor, fence };
  }

  /** Asks the ancestor, unless the question in progress is still right. Returns the number of visited keys. */
  look(keys: KeyOrder): number {
    const descendant = this.hasPassed || this.#retry !== undefined ? undefined : this.descendant;
    if (descendant === undefined) return 0;
    const dispatcher = this.#dispatcher;
    const addressee = `${this.#leader} ${descendant.fence}`;
    const asked = this.#question;
    if (asked?.addressee === addressee && asked.begun.every((offset) => hasBegun(dispatcher, offset)))
      return asked.begun.length;
    const begun: number[] = [];
    const busy = keys.hashesWith(
      (hash) => this.held.has(hash),
      (offset) => hasBegun(dispatcher, offset) && begun.push(offset) > 0,
      { countMax: BUSY_KEYS_MAX, areHolders: true },
    );
    const version = this.#version;
    const obeyed =
      version !== undefined && busy !== undefined ? { version, busy: KeySet.of(busy).encode() } : undefined;
    this.#question = { addressee, begun };
    void this.#ask(this.#question, { group: dispatcher.group.info.id, descendant, obeyed, waitMs: WAIT_MS });
    return keys.size;
  }

  close(): void {
    this.#question = undefined;
    this.#retry?.cancel();
  }

  get #leader(): number | undefined {
    const { services, topic } = this.#dispatcher.partition;
    const found = services.view.partition({ topic, partition: this.partition });
    return found && services.view.leader(found.replicaSetId)?.nodeId;
  }

  async #ask(question: Question, request: HeldKeysRequest): Promise<void> {
    const { services, replica, topic, partition } = this.#dispatcher.partition;
    try {
      // A replaced leader must not give away keys that its successor uses.
      if (request.obeyed !== undefined && request.obeyed.version !== this.#confirmed) await replica.readIndex();
      if (this.#question !== question) return;
      this.#confirmed = request.obeyed?.version;
      const to = relativeAt(this.#dispatcher.partition, this.partition);
      const answer = await services.queueCluster().askRelative({ kind: "held-keys", ...to, ...request });
      if (this.#question === question) this.#answered(answer);
    } catch (thrown) {
      const why = toQuireError(thrown).message;
      if (this.#question !== question) return;
      services.logger.debug({ topic, partition, ancestor: this.partition, why }, "an ancestor did not name its keys");
      this.#question = undefined;
      this.#retry = services.clock.after(this.#retryMs, () => {
        this.#retry = undefined;
        this.#dispatcher.wake();
      });
      this.#retryMs = Math.min(2 * this.#retryMs, RETRY_MS_MAX);
    }
  }

  #answered(answer: HeldKeysAnswer): void {
    this.#question = undefined;
    this.#retryMs = RETRY_MS_MIN;
    if (answer === "passed") {
      this.hasPassed = true;
      this.held = KeySet.NONE;
      return this.#changed();
    }
    this.remaining = answer.remaining;
    if (answer.held === undefined) return this.#dispatcher.wake();
    this.#version = answer.version;
    this.held = KeySet.decode(answer.held);
    this.#changed();
  }
}
