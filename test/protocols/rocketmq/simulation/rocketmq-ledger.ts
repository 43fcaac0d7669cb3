import type { Complain } from "../../../simulation/checkers/violation.ts";
import type { Answer, Delivery, GroupRules, Sent } from "./rocketmq-history.ts";

interface LedgerOptions {
  readonly groups: readonly GroupRules[];
  readonly now: () => number;
  /** How much too early a due time or a deadline may pass. Infinite if several clocks are wrong. */
  readonly slackMs: number;
  readonly complain: Complain;
}

const NEVER = Number.POSITIVE_INFINITY;
const keyOf = (group: GroupRules, { id }: Sent): string => `${id} in ${group.name}`;
const rounded = (_name: string, value: unknown): unknown => (typeof value === "number" ? Math.round(value) : value);
/** Begins a new line. */
const shown = ({ group, sent, handle, ...facts }: Delivery): string =>
  `\n${keyOf(group, sent)} ${handle}\n  ${JSON.stringify(facts, rounded)}`;

/**
 * Checks what RocketMQ clients see. Answers can overtake each other, so only a call that began after the end of another
 * counts as later.
 */
export class RocketmqLedger {
  readonly figures: Record<string, number> = {};
  readonly sent = new Map<string, Sent>();
  readonly #options: LedgerOptions;
  readonly #deliveries = new Map<string, Delivery[]>();
  readonly #places = new Map<Sent, string>();
  readonly #deadLetters = new Set<string>();
  /** Messages that a later one of their message group has passed. Only a dead letter explains that. */
  readonly #passed = new Map<string, Delivery>();

  constructor(options: LedgerOptions) {
    this.#options = options;
  }

  count(what: string): void {
    this.figures[what] = (this.figures[what] ?? 0) + 1;
  }

  /** The body of each message is its id. */
  identify(id: string | undefined, body: Uint8Array | undefined): Sent | undefined {
    const text = Buffer.from(body ?? []).toString();
    const sent = text === id ? this.sent.get(id) : undefined;
    if (sent === undefined)
      this.#options.complain("each message was sent", `one has the id ${id} and the body ${text}`);
    return sent;
  }

  /** A reader or a consumer has found the message at this partition and offset. */
  logged(sent: Sent, place: string): void {
    const { complain } = this.#options;
    const first = this.#places.getOrInsert(sent, place);
    if (first !== place)
      complain("a message is in the log once", `${JSON.stringify(sent)} is at ${first} and ${place}`);
    if (sent.isHalf && sent.decision !== "commit")
      complain("only a committed half message is in the log", `${JSON.stringify(sent)} is at ${place}`);
  }

  delivered(delivery: Delivery): void {
    const { complain, slackMs } = this.#options;
    const { group, sent, attempt, askedMs, receivedMs } = delivery;
    const { dueMs = 0, recalledMs = NEVER } = sent;
    const refuse = (invariant: string): void => complain(invariant, JSON.stringify(sent, rounded) + shown(delivery));
    this.count(attempt === 1 ? "first deliveries" : "redeliveries");
    if (!group.wants(sent)) refuse("a group gets only what its filter matches");
    if (attempt < 1 || attempt > group.attemptsMax) refuse("attempts stay within the group's limit");
    if (sent.dueMs !== undefined && receivedMs < dueMs - slackMs) refuse("no delayed message is early");
    if (recalledMs < Math.max(askedMs, dueMs - slackMs)) refuse("no recalled message is delivered");
    this.#deliveries.set(keyOf(group, sent), [...this.#deliveriesOf(group, sent), delivery]);
    this.#compareWithOthers(delivery);
    if (group.isFifo && sent.messageGroup !== undefined) this.#checkOrder(delivery);
  }

  /** Call it before the request, and its result with the answer. */
  changing(delivery: Delivery, invisibleMs: number): (answer: Answer) => void {
    const untilMs = Math.min(this.#options.now() + invisibleMs, delivery.doubtfulUntilMs ?? NEVER);
    delivery.invisibleUntilMs = Math.min(delivery.invisibleUntilMs, untilMs);
    return (answer) => {
      if (answer === "ok") delivery.invisibleUntilMs = untilMs;
      else delivery.doubtfulUntilMs = untilMs;
      this.#answered(delivery, "change", answer);
    };
  }

  /** Like `changing`. It may be repeated with the same `kind`. */
  ending(delivery: Delivery, kind: "ack" | "forward"): (answer: Answer) => void {
    const end = delivery.end ?? { kind, askedMs: this.#options.now() };
    delivery.end = end;
    return (answer) => {
      const { now, slackMs } = this.#options;
      // A forward is also answered with OK if its handle has expired.
      if (answer === "ok" && (kind === "ack" || now() < delivery.invisibleUntilMs - slackMs)) end.succeededMs ??= now();
      this.#answered(delivery, kind, answer);
    };
  }

  recallRefused(sent: Sent): void {
    const { now, slackMs, complain } = this.#options;
    if (now() < (sent.dueMs ?? 0) - slackMs)
      complain("a message can be recalled until it is due", `${JSON.stringify(sent, rounded)} is refused at ${now()}`);
  }

  deadLettered(group: GroupRules, sent: Sent, attempts: number): void {
    const [key, deliveries] = [keyOf(group, sent), this.#deliveriesOf(group, sent)];
    if (!this.#deadLetters.has(key)) this.count("dead letters");
    this.#deadLetters.add(key);
    const hasReason = attempts >= group.attemptsMax || deliveries.some(({ end }) => end?.kind === "forward");
    if (hasReason && !deliveries.some((each) => each.end?.kind === "ack" && this.#hasEndedInTime(each))) return;
    this.#options.complain(
      "a dead letter was forwarded or has failed every attempt",
      `${key} after ${attempts} attempts: ${deliveries.map(shown)}`,
    );
  }

  /** Call it when the brokers have nothing left to deliver, and the log and all dead letters have been read. */
  checkAtEnd(): void {
    const { groups, complain } = this.#options;
    for (const sent of this.sent.values()) {
      const open = groups.find((group) => this.#isOpen(group, sent));
      if (!this.#places.has(sent)) this.#checkAbsent(sent);
      else if (open)
        complain(
          "a message is acknowledged or becomes a dead letter",
          `${keyOf(open, sent)}${this.#deliveriesOf(open, sent).map(shown)}`,
        );
    }
    for (const [key, later] of this.#passed)
      if (!this.#deadLetters.has(key))
        complain("a message group keeps its order", `${key} is passed by${shown(later)}`);
  }

  #checkAbsent(sent: Sent): void {
    const wasStored = sent.storedMs !== undefined || sent.isChecked;
    // Retention may have deleted a recalled message.
    if (!wasStored || sent.decision === "rollback" || sent.mayBeRecalled) return;
    this.#options.complain(
      sent.isHalf && sent.decision === undefined ? "each orphan is checked" : "no message is lost",
      JSON.stringify(sent),
    );
  }

  #isOpen(group: GroupRules, sent: Sent): boolean {
    if (!group.wants(sent) || sent.mayBeRecalled || this.#deadLetters.has(keyOf(group, sent))) return false;
    return !this.#deliveriesOf(group, sent).some(({ end }) => end?.kind === "ack");
  }

  #deliveriesOf(group: GroupRules, sent: Sent): readonly Delivery[] {
    return this.#deliveries.get(keyOf(group, sent)) ?? [];
  }

  #hasEndedInTime({ end, invisibleUntilMs }: Delivery): boolean {
    return (end?.succeededMs ?? NEVER) < invisibleUntilMs - this.#options.slackMs;
  }

  #answered(delivery: Delivery, request: string, answer: Answer): void {
    const { now, slackMs, complain } = this.#options;
    const { group, sent, invisibleUntilMs } = delivery;
    if (answer !== "unknown") this.count(answer === "ok" ? `${request}s` : "expired handles");
    // A late acknowledgement of an earlier attempt may have ended the message.
    const mayBeGone =
      sent.mayBeRecalled ||
      this.#deliveriesOf(group, sent).some((other) => other !== delivery && other.end !== undefined);
    if (answer === "invalid" && !mayBeGone && now() < invisibleUntilMs - slackMs)
      complain("a handle works during its invisible time", `the ${request} is refused at ${now()}${shown(delivery)}`);
    this.#compareWithOthers(delivery);
  }

  #compareWithOthers(delivery: Delivery): void {
    for (const other of this.#deliveriesOf(delivery.group, delivery.sent)) {
      const invariant =
        other === delivery ? undefined : (this.#conflictOf(other, delivery) ?? this.#conflictOf(delivery, other));
      if (invariant !== undefined) this.#options.complain(invariant, `two deliveries${shown(other)}${shown(delivery)}`);
    }
  }

  #conflictOf(first: Delivery, next: Delivery): string | undefined {
    const isNewAttempt = next.attempt > first.attempt;
    if ((first.end?.succeededMs ?? NEVER) < next.askedMs || (isNewAttempt && this.#hasEndedInTime(first)))
      return "an acknowledged message does not return";
    if (isNewAttempt)
      return next.receivedMs < first.invisibleUntilMs - this.#options.slackMs
        ? "a message stays invisible for its time"
        : undefined;
    return next.attempt === first.attempt || first.receivedMs < next.askedMs ? "attempts rise" : undefined;
  }

  #checkOrder(delivery: Delivery): void {
    const { group, sent, askedMs } = delivery;
    for (const other of this.sent.values()) {
      if (other.messageGroup !== sent.messageGroup || !group.wants(other)) continue;
      const deliveries = this.#deliveriesOf(group, other);
      if ((other.storedMs ?? NEVER) <= sent.sentMs && deliveries.every(({ end }) => end === undefined))
        this.#passed.set(keyOf(group, other), delivery);
      const later =
        (sent.storedMs ?? NEVER) <= other.sentMs
          ? deliveries.find(({ receivedMs }) => receivedMs < askedMs)
          : undefined;
      if (later !== undefined)
        this.#options.complain("a message group keeps its order", `these are swapped${shown(later)}${shown(delivery)}`);
    }
  }
}
