import assert from "node:assert/strict";
import { test } from "node:test";
import { KafkaHistory, type Seen } from "./kafka-history.ts";

const at = (offset: number, value = `v${offset}`): Seen => ({ partition: 0, offset, value, timestampMs: 10 * offset });
/** Offset 2 is aborted. */
const STORED = [at(0), at(1), at(3)].map((record) => ({ ...record, key: "k" }));

const poll = (history: KafkaHistory, records: readonly Seen[], isCommitted = true): void =>
  history.polled({ reader: "r", partition: 0, from: 0, to: 4, isCommitted, records });

const ANOMALIES: Readonly<Record<string, (history: KafkaHistory) => unknown>> = {
  "nonmonotonic-send": (history) => history.wrote("w", at(0), at(1)),
  "inconsistent-offsets": (history) => history.wrote("w", at(1, "other"), undefined),
  "nonmonotonic-poll": (history) => poll(history, [at(1), at(0), at(3)]),
  "poll-skip": (history) => poll(history, [at(0), at(3)]),
  "aborted-read": (history) => poll(history, [at(0), at(1), at(2), at(3)]),
  "dirty-read": (history) => history.undecided.add("v1") && poll(history, STORED),
  "torn-transaction": (history) => history.transactions.push([at(1), at(2)]),
  "a search by time finds the first late record": (history) =>
    history.lookups.push({ ...at(3), reader: "r", timestampMs: 5 }),
};

for (const [invariant, cause] of Object.entries(ANOMALIES))
  test(`a correct history fails after one anomaly: ${invariant}`, () => {
    const history = new KafkaHistory();
    poll(history, STORED);
    poll(history, [at(0), at(1), at(2), at(3)], false);
    history.lookups.push({ ...at(3), reader: "r", timestampMs: 15 });
    history.check(STORED);
    cause(history);
    assert.throws(() => history.check(STORED), { invariant });
  });
