import { type Problem, Violation } from "../violation.ts";
import type {
  CommittedRead,
  GroupProgress,
  LoggedRecord,
  Position,
  ProgramTransaction,
  TransactionHistory,
} from "./transaction-history.ts";

type Copy = Position & { readonly record: LoggedRecord };

/**
 * Returns the first violation in the history of a run with transactions. A value is visible if a marker has committed a
 * copy of it.
 */
export function checkTransactions(history: TransactionHistory): Violation | undefined {
  return new HistoryCheck(history).violations().next().value;
}

class HistoryCheck {
  readonly #history: TransactionHistory;
  /** By value. */
  readonly #copies = new Map<string, Copy[]>();
  /** The visible transactions, by `sourceKey`. */
  readonly #effects = new Map<string, ProgramTransaction[]>();

  constructor(history: TransactionHistory) {
    this.#history = history;
    for (const [partition, records] of history.logs)
      records.forEach((record, offset) => add(this.#copies, record.value, { partition, offset, record }));
    for (const transaction of history.transactions) {
      const { source, writes } = transaction;
      if (source !== undefined && writes.some(({ value }) => this.#visible(value).length > 0))
        add(this.#effects, sourceKey(source), transaction);
    }
  }

  *violations(): Generator<Violation, undefined> {
    const { reads, transactions, progress = [] } = this.#history;
    for (const read of reads) {
      const problem = this.#recordProblem(read) ?? this.#rangeProblem(read);
      if (problem !== undefined)
        yield new Violation({ ...problem, subject: `${read.reader} in ${read.partition} at ${read.at}`, evidence: [] });
    }
    for (const transaction of transactions) {
      const problem =
        this.#visibilityProblem(transaction) ??
        this.#completenessProblem(transaction) ??
        this.#fencingProblem(transaction);
      if (problem !== undefined)
        yield new Violation({ ...problem, subject: transaction.name, evidence: this.#describe(transaction) });
    }
    for (const [subject, effects] of this.#effects) {
      if (effects.length === 1) continue;
      const evidence = effects.flatMap((transaction) => this.#describe(transaction));
      yield new Violation({
        invariant: "doubled effect",
        subject,
        expected: "one visible transaction",
        actual: `${effects.length}`,
        evidence,
      });
    }
    for (const each of progress) yield* this.#progressViolations(each);
    return undefined;
  }

  #recordProblem({ partition, records, at }: CommittedRead): Problem | undefined {
    for (const { offset, value } of records) {
      const logged = this.#history.logs.get(partition)?.[offset];
      const actual = `"${value}" at offset ${offset}`;
      if (logged?.value !== value)
        return { invariant: "invented read", expected: `"${logged?.value}", as in the log`, actual };
      if (logged.fate === "aborted")
        return {
          invariant: "aborted read",
          expected: `no record of the aborted transaction ${logged.transaction}`,
          actual,
        };
      if (
        logged.transaction !== undefined &&
        (this.#history.commits.get(logged.transaction) ?? Number.POSITIVE_INFINITY) > at
      )
        return {
          invariant: "uncommitted read",
          expected: `no record of ${logged.transaction} before its commit`,
          actual,
        };
    }
    return undefined;
  }

  #rangeProblem({ partition, records, range, at }: CommittedRead): Problem | undefined {
    if (range === undefined) return undefined;
    const repeated = records.find(
      ({ offset }, position) => offset <= (records[position - 1]?.offset ?? range.from - 1),
    );
    if (repeated !== undefined)
      return {
        invariant: "repeated read",
        expected: `rising offsets from ${range.from}`,
        actual: `offset ${repeated.offset}`,
      };
    const log = this.#history.logs.get(partition) ?? [];
    const got = new Set(records.map(({ offset }) => offset));
    for (let offset = range.from; offset < Math.min(range.to, log.length); offset++) {
      const { value, fate, trimmedAt } = log[offset] as LoggedRecord;
      if (got.has(offset) || fate === "aborted" || trimmedAt <= at) continue;
      return {
        invariant: "skipped read",
        expected: `"${value}" at offset ${offset}`,
        actual: `the offsets from ${range.from} to ${range.to} without it`,
      };
    }
    return undefined;
  }

  #visibilityProblem({ writes, outcome, offsets }: ProgramTransaction): Problem | undefined {
    for (const [at, { partition, value }] of writes.entries()) {
      const visible = this.#visible(value);
      const [first] = visible;
      if (first === undefined) continue;
      const actual = `"${value}" is visible at ${visible.map(describePosition).join(" and ")}`;
      if (outcome === "aborted")
        return { invariant: "an aborted transaction has no effect", expected: "no visible record", actual };
      if (visible.length > 1)
        return { invariant: "a transaction is committed once", expected: "one visible copy", actual };
      const expected = describePosition({ partition, offset: offsets?.[at] ?? first.offset });
      if (expected !== describePosition(first))
        return { invariant: "the result of a transaction names its records", expected, actual };
    }
    return undefined;
  }

  #completenessProblem({ writes, outcome }: ProgramTransaction): Problem | undefined {
    const missing = writes.filter(({ value }) => this.#visible(value).length === 0);
    if (this.#history.progress === undefined || missing.length === 0) return undefined;
    const actual = `${missing.length} of ${writes.length} records are not visible`;
    if (missing.length < writes.length)
      return { invariant: "partial transaction", expected: "all records or none", actual };
    return outcome === "committed"
      ? { invariant: "a committed transaction is visible", expected: "all records", actual }
      : undefined;
  }

  #fencingProblem({ instance, requestedAt, writes }: ProgramTransaction): Problem | undefined {
    if (instance === undefined || !writes.some(({ value }) => this.#visible(value).length > 0)) return undefined;
    const successor = this.#history.instances.find(
      ({ name, startedAt, knownAt }) => name === instance.name && startedAt > instance.knownAt && knownAt < requestedAt,
    );
    if (successor === undefined) return undefined;
    return {
      invariant: "a fenced instance commits nothing",
      expected: `no commit that was requested after ${successor.knownAt}, when the next instance of "${instance.name}" was known`,
      actual: `one that was requested at ${requestedAt}`,
    };
  }

  *#progressViolations({ group, partition, processedBefore, excused }: GroupProgress): Generator<Violation> {
    for (const [offset, { value, fate }] of (this.#history.logs.get(partition) ?? []).entries()) {
      const subject = sourceKey({ group, partition, offset });
      const [effect] = this.#effects.get(subject) ?? [];
      const progress = `the group has processed the offsets before ${processedBefore}`;
      if (effect !== undefined && offset >= processedBefore) {
        yield new Violation({
          invariant: "effect without progress",
          subject,
          expected: `no effect: ${progress}`,
          actual: effect.name,
          evidence: this.#describe(effect),
        });
      }
      if (effect !== undefined || offset >= processedBefore || fate !== "committed" || excused.has(offset)) continue;
      const attempts = this.#history.transactions.filter(
        ({ source }) => source !== undefined && sourceKey(source) === subject,
      );
      const evidence = attempts.flatMap((transaction) => this.#describe(transaction));
      yield new Violation({
        invariant: "lost effect",
        subject,
        expected: `an effect of "${value}": ${progress}`,
        actual: "none",
        evidence,
      });
    }
  }

  #visible(value: string): Copy[] {
    return this.#copies.get(value)?.filter(({ record }) => record.fate === "committed") ?? [];
  }

  #describe({ name, writes, requestedAt, outcome }: ProgramTransaction): string[] {
    const copies = writes.flatMap(({ value }) => this.#copies.get(value) ?? []);
    return [
      `${name} asked for its commit at ${requestedAt}; its program knows: ${outcome}`,
      ...copies.map(
        ({ record, ...position }) =>
          `"${record.value}" at ${describePosition(position)} in ${record.transaction}: ${record.fate} at ${record.markedAt}`,
      ),
    ];
  }
}

const describePosition = ({ partition, offset }: Position): string => `${partition}@${offset}`;

const sourceKey = (source: Position & { readonly group: string }): string =>
  `${describePosition(source)} in group ${source.group}`;

function add<Item>(lists: Map<string, Item[]>, key: string, item: Item): void {
  lists.getOrInsert(key, []).push(item);
}
