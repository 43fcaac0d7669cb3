import type { Complain } from "../../../../simulation/checkers/violation.ts";
import type { RawMessage } from "../../support/remoting-frames.ts";
import type { Sent } from "../rocketmq-history.ts";
import { RocketmqLedger } from "../rocketmq-ledger.ts";
import { GROUPS, LEVEL_MS, RETRIES_MAX, type RemotingGroup } from "./remoting-plan.ts";

interface LedgerOptions {
  readonly now: () => number;
  /** How much too early a due time may pass. Infinite if several clocks are wrong. */
  readonly slackMs: number;
  readonly complain: Complain;
}

/** A consumer's belief that it may handle a queue. */
export interface Lock {
  readonly holder: string;
  untilMs: number;
  readonly isAlive: () => boolean;
}

const NEVER = Number.POSITIVE_INFINITY;
const keyOf = (group: RemotingGroup, { id }: Sent): string => `${id} in ${group.name}`;

/** Checks what Remoting consumers see. Any message may be delivered several times. */
export class RemotingLedger {
  /** Checks the sends against the log, as for gRPC clients. */
  readonly log: RocketmqLedger;
  readonly complain: Complain;
  readonly #options: LedgerOptions;
  readonly #chosenQueues = new Map<Sent, number>();
  readonly #logged = new Set<Sent>();
  readonly #locks = new Map<string, Lock>();
  /** The highest handled offset of each orderly queue. */
  readonly #reached = new Map<string, number>();
  readonly #handled = new Set<string>();
  /** When a message was first returned, by its key and its number of retries. */
  readonly #returnedMs = new Map<string, number>();
  readonly #givenUp = new Set<string>();
  readonly #deadLetters = new Set<string>();

  constructor(options: LedgerOptions) {
    this.#options = options;
    this.complain = options.complain;
    this.log = new RocketmqLedger({ ...options, groups: [] });
  }

  sending(sent: Sent, queueId: number | undefined): void {
    this.log.sent.set(sent.id, sent);
    if (queueId !== undefined) this.#chosenQueues.set(sent, queueId);
  }

  /** A producer, a consumer or a reader has learned the place of a message. */
  logged(sent: Sent, { partition, offset }: { readonly partition: number; readonly offset: number }): void {
    const { now, slackMs } = this.#options;
    const { dueMs = 0, recalledMs = NEVER } = sent;
    const refuse = (invariant: string): void =>
      this.complain(invariant, `${JSON.stringify(sent)} is at ${partition}/${offset} at ${now()}`);
    this.#logged.add(sent);
    this.log.logged(sent, `${partition}/${offset}`);
    if ((this.#chosenQueues.get(sent) ?? partition) !== partition) refuse("a message is in its chosen queue");
    if (now() < dueMs - slackMs) refuse("no delayed message is early");
    if (recalledMs < dueMs - slackMs) refuse("no recalled message is delivered");
  }

  pulled(group: RemotingGroup, message: RawMessage, isRetry: boolean): Sent | undefined {
    const { now, slackMs } = this.#options;
    const { properties, body, queueId, queueOffset: offset, reconsumeTimes } = message;
    const sent = this.log.identify(properties["UNIQ_KEY"], body);
    if (sent === undefined) return undefined;
    const refuse = (invariant: string): void =>
      this.complain(invariant, `${keyOf(group, sent)} at ${queueId}/${offset}, retry ${reconsumeTimes}, at ${now()}`);
    this.log.count(isRetry ? "redeliveries" : "first deliveries");
    if (!group.wants(sent)) refuse("a group gets only what its filter matches");
    if (isRetry ? reconsumeTimes < 1 || reconsumeTimes > RETRIES_MAX : reconsumeTimes !== 0)
      refuse("retries are counted, and stay within the limit");
    const returnedMs = this.#returnedMs.get(`${keyOf(group, sent)} ${reconsumeTimes - 1}`);
    if (!isRetry) this.logged(sent, { partition: queueId, offset });
    else if (returnedMs === undefined) refuse("only a returned message is retried");
    else if (now() < returnedMs + LEVEL_MS - slackMs) refuse("no retry is early");
    return sent;
  }

  /** Call it for each grant and renewal. */
  locked(queue: string, lock: Lock): void {
    const { now } = this.#options;
    const former = this.#locks.get(queue) ?? lock;
    this.#locks.set(queue, lock);
    if (former.holder === lock.holder) return;
    this.log.count("changed locks");
    if (former.isAlive() && now() < former.untilMs) {
      this.complain(
        "an orderly queue never has two consumers",
        `${lock.holder} gets ${queue} at ${now()}, which ${former.holder} trusts until ${former.untilMs}`,
      );
    }
  }

  handledInOrder(group: RemotingGroup, sent: Sent, { queueId, queueOffset: offset }: RawMessage): void {
    const queue = `${queueId} in ${group.name}`;
    const reached = this.#reached.get(queue) ?? -1;
    if (offset < reached && !this.#handled.has(keyOf(group, sent)))
      this.complain("an orderly queue skips nothing", `${sent.id} at ${offset} of queue ${queue} follows ${reached}`);
    this.#reached.set(queue, Math.max(reached, offset));
    this.handled(group, sent);
  }

  handled(group: RemotingGroup, sent: Sent): void {
    this.#handled.add(keyOf(group, sent));
  }

  /** Call it before the request, and its result after a success. */
  sendingBack(group: RemotingGroup, sent: Sent, { reconsumeTimes }: RawMessage): () => void {
    const key = `${keyOf(group, sent)} ${reconsumeTimes}`;
    if (!this.#returnedMs.has(key)) this.#returnedMs.set(key, this.#options.now());
    return () => {
      if (reconsumeTimes >= RETRIES_MAX) this.#givenUp.add(keyOf(group, sent));
    };
  }

  deadLettered(group: RemotingGroup, sent: Sent): void {
    const key = keyOf(group, sent);
    this.log.count("dead letters");
    this.#deadLetters.add(key);
    if (!this.#returnedMs.has(`${key} ${RETRIES_MAX}`)) this.complain("a dead letter has failed every retry", key);
  }

  /** Returns the messages of the log that a group has neither handled nor returned for the last time. */
  unfinished(): string[] {
    return GROUPS.flatMap((group) => [...this.#logged].filter(group.wants).map((sent) => keyOf(group, sent))).filter(
      (key) => !this.#handled.has(key) && !this.#givenUp.has(key),
    );
  }

  /** Call it when the dead letters have been read. */
  checkDeadLetters(): void {
    for (const key of this.#givenUp)
      if (!this.#deadLetters.has(key)) this.complain("the last failure makes a dead letter", key);
  }
}
