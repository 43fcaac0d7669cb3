import assert from "node:assert/strict";
import { test } from "node:test";
import { replicaSetId } from "../../../../../../src/base/ids.ts";
import { finish as inOneGo } from "../../../../../../src/base/scheduler/sliced.ts";
import { exportRows } from "../../../../../../src/protocols/mqtt/state/sessions/backup/export-rows.ts";
import {
  checkPage,
  type RowOf,
  savedLimits,
} from "../../../../../../src/protocols/mqtt/state/sessions/backup/saved-rows.ts";
import { CoordinatorState } from "../../../../../../src/protocols/mqtt/state/sessions/coordinator-state.ts";
import { Tables } from "../../../../../../src/protocols/mqtt/state/sessions/tables.ts";
import { decodeTables, encodeTables } from "../../../../../../src/protocols/mqtt/state/sessions/tables-snapshot.ts";
import * as fc from "../../../../../support/fast-check.ts";
import { SAVED_ROWS } from "../../../support/saved-rows.ts";

const SOURCE = replicaSetId(7);
const PAGE = JSON.stringify(SAVED_ROWS);
const CONNECT = {
  kind: "connect",
  host: "1:x",
  seat: 1,
  clientId: "a",
  user: "ann",
  cleanStart: false,
  expiryMs: 1,
  window: 100,
} as const;

const stage = (tables: Tables, page = PAGE, number = 0) => tables.apply({ kind: "stage", origin: "o", number, page });

const planOf = (endOffset: number, pages: number) => ({
  origin: "o",
  pages,
  partitions: [{ savedTopicId: "t", partition: 0, id: SOURCE, endOffset, firstOffset: endOffset }],
});

const finish = (tables: Tables, endOffset = 30, pages = 1) =>
  tables.apply({ kind: "restore", others: [], ...planOf(endOffset, pages) });

const draft = (tables: Tables, endOffset = 30, pages = 1) =>
  tables.apply({ kind: "draft", ...planOf(endOffset, pages) });

const finishDraft = (tables: Tables, endOffset = 30, pages = 1) =>
  tables.apply({ kind: "restore", others: [], usesDraft: true, ...planOf(endOffset, pages) });

const stateOf = (tables: Tables): unknown => JSON.parse(encodeTables(tables).toString());

test("every kind of row returns unchanged, also through snapshots and repeated steps, and the expiry begins again", () => {
  let tables = new Tables();
  for (const step of [stage, stage, finish, stage, finish]) {
    tables.apply({ kind: "time", earliestMs: 5_000, latestMs: 5_000 });
    assert.equal(step(tables), undefined);
    tables = decodeTables(encodeTables(tables));
  }
  assert.deepEqual(inOneGo(exportRows(tables, [SAVED_ROWS[0] as RowOf<"source">])), [PAGE]);
  assert.deepEqual([tables.backlogs.positions.get(SOURCE), tables.sessions.byClientId.get("a")?.endMs], [20, 65_000]);
  assert.equal(tables.apply({ ...CONNECT, user: "bob" }), "other user");
});

test("a restore needs all its pages, which expire, and a coordinator without subscriptions", () => {
  const tables = new Tables();
  assert.deepEqual([stage(tables, PAGE, 1), stage(tables), finish(tables, 30, 2)], ["unknown", undefined, "unknown"]);
  tables.apply({ kind: "time", earliestMs: savedLimits.stagedMs + 1, latestMs: savedLimits.stagedMs + 1 });
  assert.deepEqual([finish(tables), stage(tables)], ["unknown", undefined]);
  tables.apply(CONNECT);
  tables.apply({ kind: "subscribe", host: "1:x", seat: 1, filters: [["own", 1, false]], cut: [] });
  assert.deepEqual(
    [stage(tables), finish(tables), tables.sessions.byClientId.get("a")?.grants],
    ["in use", "in use", [["own", 1]]],
  );
});

test("invalid rows, and those of another coordinator, are refused", () => {
  checkPage(PAGE, () => true);
  assert.throws(() => checkPage(PAGE, () => false), /another coordinator/);
  const rows = [
    null,
    ["constructor"],
    ["received", 0],
    ["subscription", "a/#/b", 1, []],
    ["subscription", "a", 3, []],
    ["member", "a", "a", 1],
    ["run", "a", 7, [[1, 0]]],
  ];
  for (const page of ["", "{}", "[]".padEnd(savedLimits.pageBytesMax + 1), ...rows.map((row) => JSON.stringify([row]))])
    assert.throws(() => checkPage(page, () => true), { reason: "INVALID_FIELD" });
});

test("each step of a draft reads one page and shows nothing, and the last step reads none", (t) => {
  const tables = new Tables();
  const pages = ["a", "b", "c"].map((clientId) => JSON.stringify([["session", clientId, 1, "", 1_000, 0, 0]]));
  for (const [number, page] of pages.entries()) stage(tables, page, number);
  const staged = encodeTables(tables);
  const { mock } = t.mock.method(JSON, "parse");
  const parsed: number[] = [];
  do {
    draft(tables, 30, 3);
    parsed.push(mock.callCount());
  } while (tables.restores.isDrafting(planOf(30, 3)));
  assert.deepEqual(encodeTables(tables), staged);

  assert.equal(finishDraft(tables, 30, 3), undefined);

  assert.deepEqual([...parsed, mock.callCount()], [1, 2, 3, 3, 3, 3]);
  assert.deepEqual([...tables.sessions.byClientId.keys()], ["a", "b", "c"]);
});

test("a client that connects during a draft keeps its session, and one that subscribes ends the restore", () => {
  const [connected, subscribed] = [new Tables(), new Tables()];
  for (const tables of [connected, subscribed]) {
    stage(tables);
    draft(tables);
    tables.apply(CONNECT);
  }
  subscribed.apply({ kind: "subscribe", host: "1:x", seat: 1, filters: [["own", 1, false]], cut: [] });
  assert.deepEqual([subscribed.restores.isDrafting(planOf(30, 1)), finishDraft(subscribed)], [false, "in use"]);

  assert.equal(finishDraft(connected), undefined);
  const sessions = [...connected.sessions.byClientId.values()];
  assert.deepEqual(
    sessions.map(({ clientId, isOnline, grants }) => [clientId, isOnline, grants]),
    [
      ["a", true, []],
      ["b", false, [["x/#", 1]]],
    ],
  );
  assert.deepEqual([connected.backlogs.lists.get("x/#")?.size, connected.ledger.dropped], [1, {}]);
});

test("a draft restores the same as a single step, whichever drafts a replica has begun or lost", async () => {
  const pages = fc.array(fc.array(fc.constantFrom(...SAVED_ROWS), { maxLength: 30, size: "max" }), {
    minLength: 1,
    maxLength: 3,
  });
  const property = fc.property(pages, fc.nat(25), fc.nat(7), fc.boolean(), (rows, endOffset, steps, isSamePlan) => {
    const [single, drafted] = [new Tables(), new Tables()];
    for (const tables of [single, drafted])
      for (const [number, page] of rows.entries()) stage(tables, JSON.stringify(page), number);
    for (let step = 0; step < steps; step++) draft(drafted, isSamePlan ? endOffset : 30, rows.length);
    const restarted = decodeTables(encodeTables(drafted));
    for (const tables of [single, drafted, restarted]) tables.apply({ kind: "time", earliestMs: 9, latestMs: 9 });

    finish(single, endOffset, rows.length);
    for (const tables of [drafted, restarted]) finishDraft(tables, endOffset, rows.length);

    assert.deepEqual(stateOf(drafted), stateOf(restarted));
    // Only a draft numbers its scans and shared deliveries without regard to the staging.
    const [expected, actual] = [single, drafted].map((tables) =>
      JSON.parse(encodeTables(tables).toString(), (name, value) => (name === "serial" ? 0 : value)),
    );
    assert.deepEqual(actual, expected);
  });
  await fc.assert(property, { seed: 1, numRuns: 100 });
});

test("a snapshot writes each staged page in a slice of its own, and lacks the pages that follow its beginning", (t) => {
  const state = new CoordinatorState();
  const page = "[]".padEnd(100_000);
  for (const number of [0, 1, 2]) stage(state.tables, page, number);
  const before = state.encode();
  const { mock } = t.mock.method(JSON, "stringify");
  const slices = state.encodeInSlices() ?? assert.fail();
  assert.ok(mock.calls.every(({ result = "" }) => result.length < page.length));
  stage(state.tables, page, 3);
  assert.ok(inOneGo(slices).equals(before));
  assert.deepEqual(decodeTables(before).restores.state.staged?.pages, [page, page, page]);
});

test("a draft ends when other pages are staged under its origin", () => {
  const tables = new Tables();
  stage(tables);
  draft(tables);
  tables.apply({ kind: "stage", origin: "other", number: 0, page: "[]" });
  stage(tables, "[]");
  assert.deepEqual([finishDraft(tables), tables.sessions.byClientId.size], [undefined, 0]);
});

test("valid rows in any order name no offset beyond the restored records, and leave nothing after their sessions", async () => {
  const property = fc.property(
    fc.array(fc.constantFrom(...SAVED_ROWS), { maxLength: 80, size: "max" }),
    fc.nat(25),
    fc.constantFrom(finish, finishDraft),
    fc.boolean(),
    (rows, endOffset, restore, isConnected) => {
      const first = new Tables();
      stage(first, JSON.stringify(rows));
      if (isConnected) first.apply(CONNECT);
      assert.equal(restore(first, endOffset), undefined);
      const tables = decodeTables(encodeTables(first));
      for (const { source, offsets } of tables.backlogs.tracks)
        assert.ok(source === SOURCE && offsets.offsetAt(offsets.end - 1) < endOffset);
      tables.apply(CONNECT);
      for (const { offset } of tables.sessions.byClientId.get("a")?.inflightMessages?.values() ?? [])
        assert.ok(offset < endOffset);
      for (const clientId of ["a", "b"]) tables.apply({ kind: "delete", clientId });
      tables.apply({ kind: "expel", filter: "$share/g/y", clientId: "a", session: 3, epoch: 0 });
      const { bytes, flights: inflightMessages, receivedIds } = tables.ledger.counts;
      assert.deepEqual(
        [bytes, inflightMessages, receivedIds, tables.backlogs.lists.size, tables.backlogs.tracks.size],
        [0, 0, 0, 0, 0],
      );
    },
  );
  await fc.assert(property, { seed: 1, numRuns: 600 });
});

test("a restore keeps 1,000 subscriptions of a session in a log of release 0.3.0, and all with a draft", () => {
  const subscriptions = Array.from({ length: 1_001 }, (_, at) => ["subscription", `f${at}`, 1, []]);
  const counts = [finish, finishDraft].map((restore) => {
    const tables = new Tables();
    stage(tables, JSON.stringify([["session", "hub", 1, "", 1, 0, 0], ...subscriptions]));
    restore(tables);
    return tables.sessions.byClientId.get("hub")?.subscriptionCount;
  });
  assert.deepEqual(counts, [1_000, 1_001]);
});
