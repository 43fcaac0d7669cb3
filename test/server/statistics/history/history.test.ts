import assert from "node:assert/strict";
import { test } from "node:test";
import type { HistoryQuery } from "../../../../src/core/links/broker-report.ts";
import { KAFKA_BEGUN_AFTER } from "../../../../src/server/statistics/group-facts.ts";
import { History } from "../../../../src/server/statistics/history/history.ts";
import {
  clusterSubject,
  groupSubject,
  type Subject,
  topicSubject,
} from "../../../../src/server/statistics/history/subjects.ts";
import type { Snapshot } from "../../../../src/server/statistics/snapshot.ts";
import { finish, snapshotOf } from "./snapshot-of.ts";

const HOUR_STEPS = 360;
/** The number of a step at the beginning of an hour. */
const NOON = HOUR_STEPS * 400_000;
const nowMs = (step: number): number => (step + 1) * 10_000 + 3_500;

function topicIn(snapshot: Snapshot, name: string): Subject {
  const state = snapshot.topics.get(name);
  assert.ok(state);
  return topicSubject(state.topic);
}

/** Returns the bytes per second that the history has of a subject. */
function bytesIn(history: History, subject: Subject, step: number, durationMs = 60_000): readonly number[] {
  return (
    history.of(subject, { durationMs, nowMs: nowMs(step) }).series.find(({ name }) => name === "bytes_in")?.values ?? []
  );
}

test("a history has a value for every ten seconds of the last hour, and means of five minutes for 24 hours", () => {
  const history = new History();
  const last = NOON + 3 * HOUR_STEPS - 1;
  for (let step = NOON; step <= last; step++)
    finish(history.record(step, snapshotOf({ topics: { orders: step % 30 } })));
  const topic = topicIn(snapshotOf({}), "orders");

  const hour = history.of(topic, { durationMs: 3_600_000, nowMs: nowMs(last) });
  assert.deepEqual([hour.startMs, hour.stepMs], [(last + 1 - HOUR_STEPS) * 10_000, 10_000]);
  assert.deepEqual(
    hour.series.map(({ name }) => name),
    ["records_in", "bytes_in", "records_out", "bytes_out", "log_bytes"],
  );
  assert.deepEqual(
    bytesIn(history, topic, last, 3_600_000),
    Array.from({ length: HOUR_STEPS }, (_, at) => at % 30),
  );

  const day = history.of(topic, { durationMs: 86_400_000, nowMs: nowMs(last) });
  assert.deepEqual([day.startMs, day.stepMs], [(last + 1 - 24 * HOUR_STEPS) * 10_000, 300_000]);
  const means = bytesIn(history, topic, last, 86_400_000);
  assert.equal(means.length, 288);
  assert.deepEqual(means.slice(-36), Array(36).fill(14.5), "three hours");
  assert.ok(means.slice(0, -36).every(Number.isNaN), "the time before is unknown");
});

test("steps without a recording are unknown, also if the clock was changed", () => {
  const history = new History();
  const record = (step: number, value: number): void =>
    finish(history.record(step, snapshotOf({ topics: { orders: value } })));
  record(NOON, 1);
  record(NOON + 3, 2);
  assert.deepEqual(bytesIn(history, clusterSubject, NOON + 3), [Number.NaN, Number.NaN, 1, Number.NaN, Number.NaN, 2]);
  record(NOON + 2, 3);
  assert.deepEqual(bytesIn(history, clusterSubject, NOON + 2), [Number.NaN, Number.NaN, Number.NaN, 1, Number.NaN, 3]);
  record(NOON - 2 * HOUR_STEPS, 4);
  assert.deepEqual(bytesIn(history, clusterSubject, NOON - 2 * HOUR_STEPS).slice(-2), [Number.NaN, 4]);
  record(NOON + 9 * HOUR_STEPS, 5);
  assert.deepEqual(bytesIn(history, clusterSubject, NOON + 9 * HOUR_STEPS).slice(-2), [Number.NaN, 5]);
});

test("a topic that was deleted and created again has a new history", () => {
  const history = new History();
  const before = snapshotOf({ topicId: "first" });
  const after = snapshotOf({ topicId: "second" });
  finish(history.record(NOON, before));
  finish(history.record(NOON + 1, after));
  assert.deepEqual(bytesIn(history, topicIn(before, "orders"), NOON + 1), []);
  assert.deepEqual(bytesIn(history, topicIn(after, "orders"), NOON + 1).slice(-2), [Number.NaN, 1]);
});

test("a Kafka group keeps its history while its coordinator does not report, for up to an hour", () => {
  const history = new History();
  const subject = groupSubject({ name: "App", begunAfter: KAFKA_BEGUN_AFTER });
  const lagsAfter = (step: number, kafkaGroups: readonly string[]): readonly number[] | undefined => {
    finish(history.record(step, snapshotOf({ kafkaGroups })));
    return history.of(subject, { durationMs: 30_000, nowMs: nowMs(step) }).series[0]?.values;
  };
  lagsAfter(NOON, ["App"]);
  lagsAfter(NOON + 1, []);
  assert.deepEqual(lagsAfter(NOON + 2, ["App"]), [0, Number.NaN, 0]);
  assert.equal(lagsAfter(NOON + 3 + HOUR_STEPS, []), undefined);
});

test("of more than 1,000 topics, the busiest have a history, and keep it for at least an hour", () => {
  const history = new History();
  const names = Array.from({ length: 1_200 }, (_, at) => `topic-${at}`);
  const busyFrom = (first: number) =>
    snapshotOf({
      topics: Object.fromEntries(names.map((name, at) => [name, at >= first && at < first + 1_000 ? 10 + at : 0])),
    });
  const late = busyFrom(200);
  const early = busyFrom(0);
  const isKept = (at: number, step: number): boolean => bytesIn(history, topicIn(late, `topic-${at}`), step).length > 0;
  const kept = (step: number): number => names.filter((_, at) => isKept(at, step)).length;

  finish(history.record(NOON, late));
  assert.deepEqual(
    [isKept(0, NOON), isKept(199, NOON), isKept(200, NOON), isKept(1_199, NOON), kept(NOON)],
    [false, false, true, true, 1_000],
  );
  finish(history.record(NOON + 1, early));
  assert.equal(isKept(199, NOON + 1), false, "a burst takes no place from another topic");

  const next = NOON + HOUR_STEPS;
  const oneBusy = snapshotOf({
    topics: Object.fromEntries(names.map((name, at) => [name, at === 5 ? 1_000 : at === 300 ? 0 : 10])),
  });
  finish(history.record(next, oneBusy));
  assert.deepEqual([isKept(5, next), isKept(6, next), isKept(300, next), kept(next)], [true, false, false, 1_000]);
});

test("the growth of a group's lag covers the last minute", () => {
  const history = new History();
  const lags = [100, 90, 80, 200, 260, 320, 380, 440, 500];
  const growths = lags.map((billing, at) => {
    const snapshot = snapshotOf({ groups: { billing } });
    finish(history.record(NOON + at, snapshot));
    return history.lagGrowth(snapshot.groups.get("billing")?.info ?? assert.fail());
  });
  assert.deepEqual(growths, [undefined, -1, -1, 100 / 30, 4, 220 / 50, 280 / 60, 350 / 60, 7]);
});

test("a broker copies the unknown values of another one in pages, and keeps its own", () => {
  const [full, started] = [new History(), new History()];
  const topics = Object.fromEntries(Array.from({ length: 40 }, (_, at) => [`topic-${at}`, at + 1]));
  for (let step = NOON; step < NOON + 10; step++)
    finish(full.record(step, snapshotOf({ topics, groups: { billing: 4 } })));
  const own = snapshotOf({ topics: { "topic-7": 100 }, groups: { billing: 5 } });
  finish(started.record(NOON + 9, own));

  const query: Omit<HistoryQuery, "skip"> = { stepMs: 10_000, first: NOON + 10 - HOUR_STEPS, count: HOUR_STEPS };
  const pages: number[] = [];
  for (let skip = 0; ;) {
    const page = full.page({ ...query, skip });
    pages.push(page.length);
    if (page.length === 0) break;
    assert.ok(page.reduce((sum, { values }) => sum + values.length, 0) <= 32_768);
    started.fill({ ...query, skip }, page);
    skip += page.length;
  }
  assert.ok(pages.length > 2, `pages: ${pages}`);
  assert.deepEqual(bytesIn(started, topicIn(own, "topic-7"), NOON + 9), [8, 8, 8, 8, 8, 100]);
  assert.deepEqual(bytesIn(started, topicIn(snapshotOf({ topics }), "topic-39"), NOON + 9), Array(6).fill(40));
  const group = groupSubject(own.groups.get("billing")?.info ?? assert.fail());
  assert.deepEqual(started.of(group, { durationMs: 60_000, nowMs: nowMs(NOON + 9) }).series, [
    { name: "lag_records", values: [4, 4, 4, 4, 4, 5] },
    { name: "lag_ms", values: [40, 40, 40, 40, 40, 50] },
  ]);
});
