import { toQuireError } from "../../../../base/errors.ts";
import type { Timer } from "../../../../base/ports.ts";
import { Backoff } from "../../../../base/retry.ts";
import { ancestorsOf } from "../../../../base/topics/growth.ts";
import type { Dispatcher } from "../dispatch/dispatcher.ts";
import type { KeyOrder } from "../dispatch/key-order.ts";
import type { Descendant } from "../state/order-steps.ts";
import { KeySet } from "./key-set.ts";
import { hasBegun } from "./key-states.ts";
import type { HeldKeysAnswer, HeldKeysRequest } from "./order-port.ts";
import type { ReadyTimes } from "./ready-times.ts";
import { relativeAt } from "./relative-at.ts";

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
  readonly busyJobs: readonly (readonly [offset: number, hash: number])[];
  readonly wasReplaying: boolean;
}

export interface AncestorKeysParts {
  readonly dispatcher: Dispatcher;
  readonly times: ReadyTimes;
  /** Whether some ancestor may never release a key while a late job waits for this partition. */
  readonly isStuck: (offset: number, hash: number) => boolean;
  readonly changed: () => void;
}

/** The keys that one ancestor holds, as the leader of a descendant knows them. A new leader assumes all. */
export class AncestorKeys {
  readonly partition: number;
  held = KeySet.ALL;
  hasPassed = false;
  remaining: number | undefined;
  readonly #dispatcher: Dispatcher;
  readonly #changed: () => void;
  readonly #parts: AncestorKeysParts;
  /** By hash. See `HeldKeysAnswer`. */
  #late: ReadonlyMap<number, number> = new Map();
  #stuck = KeySet.NONE;
  #version: string | undefined;
  /** The last version after whose arrival this broker has confirmed its leadership. */
  #confirmed: string | undefined;
  /** Only the answer to the newest question counts, because an older one may arrive later. */
  #question: Question | undefined;
  #retry: Timer | undefined;
  readonly #backoff = new Backoff(RETRY_MS_MIN, RETRY_MS_MAX);

  constructor(partition: number, parts: AncestorKeysParts) {
    this.partition = partition;
    this.#parts = parts;
    this.#dispatcher = parts.dispatcher;
    this.#changed = parts.changed;
  }

  /** Whether a job that has not begun must wait for this ancestor. */
  holdsBack(offset: number, hash: number): boolean {
    return this.held.has(hash) && !this.#precedesLateJob(offset, hash);
  }

  /** Whether a job waits for a late job of this ancestor. */
  isBehindLateJob(offset: number, hash: number): boolean {
    return this.#late.has(hash) && this.holdsBack(offset, hash);
  }

  /** Whether a job waits for jobs of this ancestor that may themselves wait for a late job. */
  isStuck(offset: number, hash: number): boolean {
    return this.#stuck.has(hash) && this.holdsBack(offset, hash);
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
  look(keys: KeyOrder, isReplaying: boolean): number {
    const descendant = this.hasPassed || this.#retry !== undefined ? undefined : this.descendant;
    if (descendant === undefined) return 0;
    const dispatcher = this.#dispatcher;
    const addressee = `${this.#leader} ${descendant.fence}`;
    const asked = this.#question;
    const isBusy = (offset: number, hash: number): boolean =>
      hasBegun(dispatcher, offset) ||
      (this.#precedesLateJob(offset, hash) && keys.isHolder(hash, offset) && !this.#parts.isStuck(offset, hash));
    const isRight = asked?.addressee === addressee && asked.wasReplaying === isReplaying;
    if (isRight && asked.busyJobs.every(([offset, hash]) => isBusy(offset, hash))) return asked.busyJobs.length;
    const busyJobs: [offset: number, hash: number][] = [];
    const busy = keys.hashesWith(
      (hash) => this.held.has(hash),
      (offset, hash) => isBusy(offset, hash) && busyJobs.push([offset, hash]) > 0,
      { countMax: BUSY_KEYS_MAX, areHolders: true },
    );
    // Any job that is not found yet may precede a late one.
    if (isReplaying) for (const hash of this.#late.keys()) busy?.push(hash);
    const version = this.#version;
    const obeyed =
      version !== undefined && busy !== undefined ? { version, busy: KeySet.of(busy).encode() } : undefined;
    this.#question = { addressee, busyJobs, wasReplaying: isReplaying };
    void this.#ask(this.#question, { group: dispatcher.group.info.id, descendant, obeyed, waitMs: WAIT_MS });
    return keys.size;
  }

  close(): void {
    this.#question = undefined;
    this.#retry?.cancel();
  }

  #precedesLateJob(offset: number, hash: number): boolean {
    const sinceMs = this.#late.get(hash);
    return sinceMs !== undefined && this.#parts.times.of(offset).ms < sinceMs;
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
      this.#retry = services.clock.after(this.#backoff.next(), () => {
        this.#retry = undefined;
        this.#dispatcher.wake();
      });
    }
  }

  #answered(answer: HeldKeysAnswer): void {
    this.#question = undefined;
    this.#backoff.reset();
    if (answer === "passed") {
      this.hasPassed = true;
      this.held = KeySet.NONE;
      this.#late = new Map();
      return this.#changed();
    }
    this.remaining = answer.remaining;
    if (answer.held === undefined) return this.#dispatcher.wake();
    this.#version = answer.version;
    this.held = KeySet.decode(answer.held);
    this.#late = new Map(answer.late);
    const isAllStuck = this.held === KeySet.ALL && answer.stuck === undefined;
    this.#stuck = isAllStuck ? KeySet.ALL : KeySet.decode(answer.stuck ?? "");
    this.#changed();
  }
}
