/**
 * Each anomaly of `client-history.ts` in a short history, and random histories, correct ones and ones with one error.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "../../support/fast-check.ts";
import { checkHistory, type Verdict } from "./check-history.ts";
import type { AnomalyName, FinalRead, History, Poll, ReadRecord, Seek, Send, Trim } from "./client-history.ts";
import { correctHistory, type HistorySketch } from "./correct-history.ts";

const P = "orders/0";
const digestOf = (value: string): number => value.length * 31 + value.charCodeAt(0);
const record = (offset: number, value: string): ReadRecord => ({ offset, value, digest: digestOf(value) });
const send = (value: string, offset: number, more: Partial<Send> = {}): Send => ({
  client: "c1",
  partition: P,
  value,
  digest: digestOf(value),
  invoked: offset * 10,
  completed: offset * 10 + 5,
  acks: "quorum",
  outcome: { kind: "acknowledged", offset, term: 1 },
  ...more,
});
const poll = (records: readonly ReadRecord[], completed = 100, reader = "r1"): Poll => ({
  kind: "poll",
  reader,
  partition: P,
  completed,
  records,
});
const final = (records: readonly ReadRecord[], logStart = 0): FinalRead => ({ partition: P, logStart, records });
const trim = (before: number, committed = 50): Trim => ({ partition: P, before, committed });

const ABC = ["a", "b", "c"];
const SENT = ABC.map((value, offset) => send(value, offset));
const WHOLE = final(ABC.map((value, offset) => record(offset, value)));

const history = (more: Partial<History> = {}): History => ({
  sends: SENT,
  reads: [],
  finalReads: [WHOLE],
  trims: [],
  deleted: [],
  ...more,
});
const names = ({ counts }: Verdict): AnomalyName[] => [...counts.keys()].sort();

function finds(expected: readonly AnomalyName[], given: Partial<History>): Verdict {
  const verdict = checkHistory(history(given));
  assert.deepEqual(names(verdict), [...expected].sort());
  for (const violation of verdict.violations)
    assert.ok(violation.report().split("\n").length < 50, "a report is short");
  return verdict;
}

test("a correct history has no anomaly", () => {
  const reads = [poll([record(0, "a"), record(1, "b")]), poll([record(2, "c")]), poll([record(1, "b")], 90, "r2")];
  const verdict = finds([], { reads });
  assert.equal(verdict.acknowledged, 3);
  assert.equal(verdict.read, 7);
});

test("lost-write: an acknowledged record is missing, and later ones are present", () => {
  const { violations } = finds(["lost-write", "hole"], { finalReads: [final([record(0, "a"), record(2, "c")])] });
  const lost = violations.find(({ invariant }) => invariant === "lost-write");
  assert.match(lost?.report() ?? "", /the acknowledged record "b" at offset 1/);
  assert.match(lost?.report() ?? "", /10 to 15 c1 sent "b"/);
});

test("lost-write: another record is at the offset of an acknowledged one", () => {
  finds(["lost-write", "inconsistent-offsets"], {
    sends: [...SENT, send("x", 3, { outcome: { kind: "unknown" } })],
    finalReads: [final([record(0, "a"), record(1, "x"), record(2, "c")])],
  });
});

test("lost-write: a missing record counts as lost, not as unseen, if a reader has ever got it", () => {
  finds(["lost-write"], { reads: [poll([record(2, "c")])], finalReads: [final([record(0, "a"), record(1, "b")])] });
});

test("unseen: the log ends before an acknowledged record", () => {
  finds(["unseen"], { finalReads: [final([record(0, "a"), record(1, "b")])] });
});

test("inconsistent-offsets: readers got different values at one offset", () => {
  finds(["inconsistent-offsets", "duplicate"], { reads: [poll([record(1, "c")])] });
});

test("inconsistent-offsets: two sends were acknowledged at one offset", () => {
  finds(["inconsistent-offsets", "lost-write"], { sends: [...SENT, send("d", 2, { client: "c2" })] });
});

test("duplicate: a value has two offsets", () => {
  finds(["duplicate"], { finalReads: [final([...WHOLE.records, record(3, "b")])] });
});

test("duplicate: a record that its client may repeat can have two offsets, but must not be lost", () => {
  const sends = SENT.map((each) => ({ ...each, mayRepeat: true }));
  finds([], { sends, finalReads: [final([...WHOLE.records, record(3, "b")])] });
  finds(["lost-write", "inconsistent-offsets"], {
    sends: [...sends, send("x", 9, { outcome: { kind: "unknown" } })],
    finalReads: [final([record(0, "a"), record(1, "x"), record(2, "c"), record(3, "b")])],
  });
});

test("poll-skip and int-poll-skip: a reader misses a record", () => {
  finds(["poll-skip"], { reads: [poll([record(0, "a")]), poll([record(2, "c")])] });
  finds(["int-poll-skip"], { reads: [poll([record(0, "a"), record(2, "c")])] });
  finds(["poll-skip"], { reads: [{ kind: "seek", reader: "r1", partition: P, to: 1 }, poll([record(2, "c")])] });
  finds(["poll-skip"], {
    reads: [{ kind: "seek", reader: "r1", partition: P, to: "earliest" }, poll([record(1, "b")])],
  });
});

test("poll-skip: a reader may skip records by a seek, and trimmed records", () => {
  finds([], {
    reads: [poll([record(0, "a")]), { kind: "seek", reader: "r1", partition: P, to: 2 }, poll([record(2, "c")])],
  });
  finds([], { reads: [{ kind: "seek", reader: "r1", partition: P, to: "latest" }, poll([record(2, "c")])] });
  const reads = [poll([record(0, "a")]), poll([record(2, "c")], 100)];
  const finalReads = [final([record(2, "c")], 2)];
  finds([], { reads, finalReads, trims: [trim(2, 50)] });
  finds(["poll-skip"], { reads, finalReads, trims: [trim(2, 101)] });
});

test("poll-skip: a reader that continues at the end after a trim may skip records only if its position was trimmed", () => {
  const begins: Seek = { kind: "seek", reader: "r1", partition: P, to: 0 };
  const skipsToEnd = { ...poll([record(2, "c")], 100), skipsToEnd: true };
  const finalReads = [final([record(1, "b"), record(2, "c")], 1)];
  finds([], { reads: [begins, skipsToEnd], finalReads, trims: [trim(1, 50)] });
  finds(["poll-skip"], { reads: [begins, { ...skipsToEnd, skipsToEnd: false }], finalReads, trims: [trim(1, 50)] });
  finds(["poll-skip"], { reads: [begins, skipsToEnd], finalReads, trims: [trim(1, 101)] });
});

test("nonmonotonic-poll and int-nonmonotonic-poll: a reader gets a record again without a seek", () => {
  finds(["nonmonotonic-poll"], {
    reads: [poll([record(0, "a"), record(1, "b")]), poll([record(1, "b"), record(2, "c")])],
  });
  finds(["int-nonmonotonic-poll"], { reads: [poll([record(0, "a"), record(0, "a")])] });
  finds(["int-nonmonotonic-poll"], {
    finalReads: [final([record(0, "a"), record(1, "b"), record(2, "c"), record(2, "c")])],
  });
  finds([], {
    reads: [
      poll([record(1, "b")]),
      { kind: "seek", reader: "r1", partition: P, to: 0 },
      poll([record(0, "a"), record(1, "b")]),
    ],
  });
});

test("nonmonotonic-send and int-nonmonotonic-send: a later record has a lower offset", () => {
  const together = { invoked: 1, completed: 99 };
  const swapped = [send("b", 1, together), send("a", 0, together), send("c", 2, together)];
  finds(["nonmonotonic-send"], { sends: swapped });
  finds(["int-nonmonotonic-send"], { sends: swapped.map((each) => ({ ...each, call: 7 })) });
  finds([], { sends: swapped.map((each) => ({ ...each, client: each.value })) });
});

test("int-send-skip: the records of a batch are not side by side", () => {
  finds(["int-send-skip"], {
    sends: [send("a", 0, { batch: 1 }), send("b", 1, { client: "c2" }), send("c", 2, { batch: 1 })],
  });
  finds([], { sends: [send("a", 0, { batch: 1 }), send("b", 1, { batch: 1 }), send("c", 2, { batch: 2 })] });
});

test("aborted-read: a reader gets a record whose send failed", () => {
  const failed: Send = send("d", 3, { outcome: { kind: "failed" } });
  finds([], { sends: [...SENT, failed] });
  finds(["aborted-read"], { sends: [...SENT, failed], finalReads: [final([...WHOLE.records, record(3, "d")])] });
  finds([], {
    sends: [...SENT, { ...failed, outcome: { kind: "unknown" } }],
    finalReads: [final([...WHOLE.records, record(3, "d")])],
  });
});

test("invented: a reader gets a record that was never sent, or was sent to another partition", () => {
  finds(["invented"], { finalReads: [final([...WHOLE.records, record(3, "ghost")])] });
  const elsewhere = send("e", 0, { partition: "orders/1" });
  finds(["invented"], {
    sends: [...SENT, elsewhere],
    finalReads: [
      final([...WHOLE.records, record(3, "e")]),
      { partition: "orders/1", logStart: 0, records: [record(0, "e")] },
    ],
  });
});

test("altered: a reader gets a record with different bytes", () => {
  finds(["altered"], { reads: [poll([{ ...record(1, "b"), digest: 0 }])] });
});

test("real-time-order: a record has a lower offset than one that was acknowledged before it was sent", () => {
  const sends = [
    send("b", 1, { invoked: 0, completed: 10 }),
    send("a", 0, { client: "c2", invoked: 11, completed: 20 }),
    send("c", 2, { client: "c2", invoked: 0 }),
  ];
  const { violations } = finds(["real-time-order"], { sends });
  assert.match(violations[0]?.message ?? "", /"a", sent at 11, above offset 1, which was acknowledged at 10/);
  finds([], { sends: sends.map((each) => ({ ...each, invoked: 10 })) });
});

test("nonmonotonic-term: a later offset has a lower term", () => {
  finds(["nonmonotonic-term"], {
    sends: SENT.map((each, offset) => ({
      ...each,
      outcome: { kind: "acknowledged", offset, term: offset === 1 ? 4 : 3 },
    })),
  });
});

test("untrimmed-start: a log starts after every committed trim", () => {
  const finalReads = [final([record(2, "c")], 2)];
  finds(["untrimmed-start", "lost-write"], { finalReads });
  finds(["untrimmed-start", "lost-write"], { finalReads, trims: [trim(1)] });
  finds([], { finalReads, trims: [trim(2)] });
});

test("hole: an offset is missing, also without an acknowledgement for it", () => {
  const sends = SENT.map((each): Send => (each.value === "b" ? { ...each, outcome: { kind: "unknown" } } : each));
  finds(["hole"], { sends, finalReads: [final([record(0, "a"), record(2, "c")])] });
});

test("with acks=leader, records may be lost but not invented", () => {
  const weak = SENT.map((each) => ({ ...each, acks: "leader" as const }));
  finds([], { sends: weak, finalReads: [final([])] });
  finds(["invented"], { sends: weak, finalReads: [final([record(0, "ghost")])] });
});

test("a history needs a final read of each partition, unless it was deleted", () => {
  assert.throws(() => checkHistory(history({ finalReads: [] })), /has no final read and was not deleted/);
  assert.deepEqual(names(checkHistory(history({ finalReads: [], deleted: [P] }))), []);
  assert.throws(() => checkHistory(history({ sends: [...SENT, send("a", 5)] })), /must be unique/);
});

test("all anomalies are counted, and a few of each kind are reported", () => {
  const { counts, violations } = checkHistory(
    history({ sends: Array.from({ length: 1_000 }, (_, at) => send(`v${at}`, at)), finalReads: [final([])] }),
  );
  assert.equal(counts.get("unseen"), 1_000);
  assert.equal(violations.length, 3);
});

const sketches = fc.record({
  seed: fc.integer(),
  records: fc.integer({ min: 4, max: 60 }),
  clients: fc.integer({ min: 1, max: 4 }),
  readers: fc.integer({ min: 1, max: 3 }),
});

test("random correct histories have no anomaly, and a single error in them is found", async () => {
  await fc.assert(
    fc.property(sketches, fc.integer({ min: 0, max: 1_000 }), (sketch: HistorySketch, at) => {
      const correct = correctHistory(sketch);
      assert.deepEqual(names(checkHistory(correct)), []);
      for (const broken of withOneError(correct, at))
        assert.notDeepEqual(names(checkHistory(broken)), [], "the error is found");
    }),
    { numRuns: 200 },
  );
});

/** Returns copies of a history with one error each. */
function withOneError(correct: History, at: number): History[] {
  const [read] = correct.finalReads;
  assert.ok(read !== undefined);
  const { records } = read;
  const chosen = at % records.length;
  const without = { ...read, records: records.filter((_, each) => each !== chosen) };
  const swapped = records.map((each, place) =>
    place === chosen ? { ...each, value: records[(place + 1) % records.length]?.value ?? "" } : each,
  );
  const flipped = records.map((each, place) => (place === chosen ? { ...each, digest: each.digest + 1 } : each));
  const acknowledged = correct.sends.filter(
    ({ outcome }) => outcome.kind === "acknowledged" && outcome.offset >= read.logStart,
  );
  const victim = acknowledged[at % acknowledged.length];
  const moved = correct.sends.map((each): Send => {
    if (each !== victim || each.outcome.kind !== "acknowledged") return each;
    return { ...each, outcome: { ...each.outcome, offset: each.outcome.offset + 1 } };
  });
  const kept = acknowledged.some(
    ({ outcome }) => outcome.kind === "acknowledged" && outcome.offset === records[chosen]?.offset,
  );
  return [
    // The last record is not missed if its send had no outcome.
    ...(kept || chosen < records.length - 1 ? [{ ...correct, finalReads: [without] }] : []),
    ...(records.length > 1 ? [{ ...correct, finalReads: [{ ...read, records: swapped }] }] : []),
    { ...correct, finalReads: [{ ...read, records: flipped }] },
    ...(victim === undefined ? [] : [{ ...correct, sends: moved }]),
    ...(victim === undefined
      ? []
      : [
          {
            ...correct,
            sends: correct.sends.map(
              (each): Send => (each === victim ? { ...each, outcome: { kind: "failed" } } : each),
            ),
          },
        ]),
  ];
}

test("a history of hundreds of thousands of operations can be checked", () => {
  // With a quadratic algorithm this would take hours.
  assert.deepEqual(names(checkHistory(correctHistory({ seed: 1, records: 150_000, clients: 8, readers: 2 }))), []);
});
