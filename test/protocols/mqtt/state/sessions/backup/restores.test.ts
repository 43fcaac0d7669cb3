import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { replicaSetId } from "../../../../../../src/base/ids.js";
import { finish as inOneGo } from "../../../../../../src/base/scheduler/sliced.js";
import { exportRows } from "../../../../../../src/protocols/mqtt/state/sessions/backup/export-rows.js";
import {
  checkPage,
  type RowOf,
  savedLimits,
} from "../../../../../../src/protocols/mqtt/state/sessions/backup/saved-rows.js";
import { Tables } from "../../../../../../src/protocols/mqtt/state/sessions/tables.js";
import { decodeTables, encodeTables } from "../../../../../../src/protocols/mqtt/state/sessions/tables-snapshot.js";
import { SAVED_ROWS } from "../../../support/saved-rows.js";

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

const finish = (tables: Tables, endOffset = 30, pages = 1) =>
  tables.apply({
    kind: "restore",
    origin: "o",
    pages,
    others: [],
    partitions: [{ savedTopicId: "t", partition: 0, id: SOURCE, endOffset, firstOffset: endOffset }],
  });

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

test("valid rows in any order name no offset beyond the restored records, and leave nothing after their sessions", () => {
  const property = fc.property(
    fc.array(fc.constantFrom(...SAVED_ROWS), { maxLength: 80, size: "max" }),
    fc.nat(25),
    (rows, endOffset) => {
      const first = new Tables();
      stage(first, JSON.stringify(rows));
      assert.equal(finish(first, endOffset), undefined);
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
  fc.assert(property, { seed: 1, numRuns: 300 });
});
