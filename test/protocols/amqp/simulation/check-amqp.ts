/** Compares what AMQP clients have received with what they have sent. */
import { Violation } from "../../../simulation/checkers/violation.ts";
import { type AmqpHistory, DEAD, type Delivery, type Publish, type Transaction } from "./amqp-history.ts";

/** @throws Violation of a rule that holds even if the queues are not drained */
export function checkAmqpSafety(
  history: AmqpHistory,
  { areClocksSteady }: { readonly areClocksSteady: boolean },
): void {
  const index = new Index(history);
  for (const { session: subject, error: actual } of history.wrongCloses)
    throw new Violation({
      invariant: "a correct client gets no error that blames it",
      subject,
      expected: "an error that means: connect again",
      actual,
      evidence: [],
    });
  for (const delivery of history.deliveries) checkOrigin(index, delivery);
  for (const deliveries of index.byCopy.values()) checkRepeats(index, deliveries);
  checkOrder(index);
  checkReplies(index);
  // Names and the copies of bindings are leases, which need clocks of about the same speed.
  if (!areClocksSteady) return;
  checkLock(history);
  checkSubscriptions(index);
}

/**
 * Returns the first message that a stored queue must still deliver, as the violation that it is if it never arrives.
 */
export function findUnfinished(history: AmqpHistory): Violation | undefined {
  const index = new Index(history);
  for (const publish of history.publishes.values()) {
    const { id, transaction, confirmedMs } = publish;

    for (const queue of publish.targets) {
      const letters = index.lettersOf(queue, id);
      const mustArrive =
        confirmedMs !== undefined ||
        (transaction === undefined ? index.of(queue, id).length + letters.length > 0 : index.hasCommitted(transaction));
      if (
        !mustArrive ||
        [...index.of(queue, id), ...letters].some((delivery) => index.isAcknowledged(delivery) || isInDoubt(delivery))
      )
        continue;
      const invariant =
        transaction === undefined ? "a confirmed message reaches every stored queue" : "a transaction is atomic";
      return index.violation(invariant, id, `it is consumed from ${queue}, or as its dead letter`, "it is missing");
    }
  }
  return undefined;
}

const isInDoubt = ({ transaction }: Delivery): boolean =>
  transaction?.onlyAcknowledges === true && transaction.state === "committing";

class Index {
  readonly history: AmqpHistory;
  /** The deliveries of each message from each queue. */
  readonly byCopy: ReadonlyMap<string, readonly Delivery[]>;
  readonly #byId: ReadonlyMap<string, readonly Delivery[]>;
  readonly #visible = new Set<Transaction | undefined>();

  constructor(history: AmqpHistory) {
    this.history = history;
    this.byCopy = Map.groupBy(history.deliveries, ({ queue, id }) => `${queue} ${id}`);
    this.#byId = Map.groupBy(history.deliveries, ({ id }) => id);
    for (const id of this.#byId.keys()) this.#visible.add(history.publishes.get(id)?.transaction);
  }

  of(queue: string, id: string): readonly Delivery[] {
    return this.byCopy.get(`${queue} ${id}`) ?? [];
  }

  lettersOf(queue: string, id: string): Delivery[] {
    return this.of(DEAD, id).filter(({ death }) => death?.queue === queue);
  }

  hasCommitted(transaction: Transaction): boolean {
    return transaction.state === "committed" || this.#visible.has(transaction);
  }

  isAcknowledged({ result, transaction }: Delivery): boolean {
    return result === "ack" && (transaction === undefined || this.hasCommitted(transaction));
  }

  violation(invariant: string, id: string, expected: string, actual: string): Violation {
    const publish = this.history.publishes.get(id);
    const evidence = [
      ...(publish === undefined ? [] : [describePublish(publish)]),
      ...(this.#byId.get(id) ?? []).map(describeDelivery),
    ];
    return new Violation({ invariant, subject: `message ${id}`, expected, actual, evidence });
  }
}

function checkOrigin(index: Index, { queue, id, body, death }: Delivery): void {
  const { publishes, queues } = index.history;
  const publish = publishes.get(id);
  const source = queues.find(({ name }) => name === (queue === DEAD ? death?.queue : queue));
  const isRouted = source === undefined ? queue !== DEAD : publish?.targets.includes(source.name) === true;
  if (publish?.body !== body || !isRouted)
    throw index.violation("only published messages arrive", id, "it was routed there", `${queue} has delivered it`);
  if (publish.transaction?.state === "open")
    throw index.violation(
      "a transaction without a commit is invisible",
      id,
      "no delivery",
      `${queue} has delivered it`,
    );
  if (death === undefined || source === undefined) return;
  const isRejected = index.of(source.name, id).some(({ result }) => result === "reject");
  const reasons = [...source.deathReasons, ...(isRejected ? ["rejected"] : [])];
  if (!reasons.includes(death.reason))
    throw index.violation(
      "a dead letter has its true reason",
      id,
      `one of [${reasons}]`,
      `${death.reason} in ${source.name}`,
    );
}

/**
 * A client can receive a delivery after a later one has reached another client, so the order of arrival proves nothing.
 */
function checkRepeats(index: Index, deliveries: readonly Delivery[]): void {
  for (const one of deliveries) {
    // A failover may send a dead letter twice.
    if (one.queue === DEAD) return;
    for (const other of deliveries) {
      const isLater = other !== one && (!one.redelivered || other.askedMs > one.receivedMs);
      if (isLater && !other.redelivered)
        throw index.violation(
          "a repeated delivery has the flag redelivered",
          one.id,
          "the flag",
          describeDelivery(other),
        );
      if (isLater && other.askedMs > (one.settledMs ?? Number.POSITIVE_INFINITY))
        throw index.violation(
          "a message does not return after its ack and a close-ok or commit-ok",
          one.id,
          "no further delivery",
          describeDelivery(other),
        );
    }
  }
  const [first, second] = deliveries.filter(
    (delivery) => delivery.transaction !== undefined && index.isAcknowledged(delivery),
  );
  if (first !== undefined && second !== undefined)
    throw index.violation("a transaction is atomic", first.id, "one commit acknowledges it", "two have");
}

/** Only confirmed messages have a place in the order. */
function checkOrder(index: Index): void {
  const { deliveries, publishes, queues } = index.history;
  const last = new Map<string, Publish>();
  for (const { queue, id, session, redelivered } of deliveries) {
    const publish = publishes.get(id);
    if (
      redelivered ||
      publish?.confirmedMs === undefined ||
      queues.some(({ name, isOrdered }) => name === queue && !isOrdered)
    )
      continue;
    const path = `${publish.session} ${queue} ${session}`;
    const before = last.get(path);
    if (before !== undefined && before.sequence > publish.sequence)
      throw index.violation(
        "first deliveries keep the order of their channel",
        id,
        `${queue} delivers it before ${before.id}`,
        `${session} got it later`,
      );
    last.set(path, publish);
  }
}

function checkReplies(index: Index): void {
  const { sentReplies, receivedReplies, publishes } = index.history;
  const sent = Map.groupBy(sentReplies, ({ id }) => id);
  for (const { id, session } of receivedReplies) {
    if (sent.get(id)?.pop() === undefined || publishes.get(id)?.session !== session)
      throw index.violation(
        "a direct reply reaches only its requester, at most once",
        id,
        "no such reply",
        `${session} has received one`,
      );
  }
}

function checkLock({ holds }: AmqpHistory): void {
  for (const one of holds) {
    const other = holds.find((each) => each !== one && one.fromMs <= each.fromMs && each.fromMs < one.untilMs);
    if (other === undefined) continue;
    throw new Violation({
      invariant: "an exclusive queue has one owner",
      subject: "the lock",
      expected: `only ${one.session} has it from ${timeOf(one.fromMs)} until ${timeOf(one.untilMs)}`,
      actual: `${other.session} got it at ${timeOf(other.fromMs)}`,
      evidence: [],
    });
  }
}

function checkSubscriptions(index: Index): void {
  for (const { queue, routingKey, owner, boundMs, untilMs } of index.history.subscriptions) {
    for (const { id, sentMs, confirmedMs = untilMs, contacts, ...publish } of index.history.publishes.values()) {
      const mustArrive =
        publish.routingKey === routingKey &&
        sentMs > boundMs &&
        confirmedMs < untilMs &&
        contacts?.includes(owner) === true;
      if (!mustArrive || index.of(queue, id).length > 0) continue;
      const expected = `it reaches ${queue} on broker ${owner}, which was bound at ${timeOf(boundMs)}`;
      throw index.violation(
        "a message that is confirmed after bind-ok reaches the temporary queue",
        id,
        expected,
        "it is missing",
      );
    }
  }
}

const timeOf = (ms: number | undefined): string => (ms === undefined ? "never" : `${ms.toFixed(1)} ms`);

const describePublish = ({ session, targets, sentMs, confirmedMs, transaction }: Publish): string =>
  `${timeOf(sentMs)}: ${session} publishes it to ${targets}${describeTransaction(transaction)}; confirmed: ${timeOf(confirmedMs)}`;

const describeTransaction = (transaction: Transaction | undefined): string =>
  transaction === undefined ? "" : ` in ${transaction.id} (${transaction.state})`;

function describeDelivery({
  queue,
  session,
  redelivered,
  receivedMs,
  death,
  result,
  transaction,
  settledMs,
}: Delivery): string {
  const from = `${queue}${death === undefined ? "" : ` (${death.reason} in ${death.queue})`}${redelivered ? ", redelivered" : ""}`;
  return `${timeOf(receivedMs)}: ${session} gets it from ${from}; ${result ?? "no result"}${describeTransaction(transaction)}; settled: ${timeOf(settledMs)}`;
}
