import assert from "node:assert/strict";
import { test } from "node:test";
import type { ReplicaSetId } from "../../../../../src/base/ids.ts";
import { Scheduler } from "../../../../../src/base/scheduler/scheduler.ts";
import { finish } from "../../../../../src/base/scheduler/sliced.ts";
import { createPartitionState } from "../../../../../src/node/state-machines.ts";
import { CoordinatorState } from "../../../../../src/protocols/mqtt/state/sessions/coordinator-state.ts";
import type { HostRequest, Step } from "../../../../../src/protocols/mqtt/state/sessions/steps.ts";
import {
  encodeTables,
  encodeTablesInSlices,
} from "../../../../../src/protocols/mqtt/state/sessions/tables-snapshot.ts";
import { ManualClock } from "../../../../core/cluster/manual-clock.ts";

const source = 1 as ReplicaSetId;
const SHARED = "$share/g/t";

function coordinatorWith(sessions: number) {
  const clock = new ManualClock();
  const machine = createPartitionState(undefined, new Scheduler(clock));
  const state = machine.stateOf(CoordinatorState);
  const apply = (step: Step) => state.tables.apply(step);
  const ask = (seat: number, request: HostRequest) => apply({ ...request, host: "1:x", seat });
  for (let at = 0; at < sessions; at++) {
    ask(at, { kind: "connect", clientId: `c${at}`, user: "", cleanStart: false, expiryMs: 1_000, window: 2 });
    ask(at, {
      kind: "subscribe",
      filters: [
        [`f${at}`, 2, false],
        ["all", 1, false],
      ],
      cut: [],
    });
    if (at % 2 === 1) ask(at, { kind: "disconnect", sendsWill: false });
  }
  apply({ kind: "match", source, part: 0, matches: [["all", [0, 5]]], next: 5 });
  return { clock, machine, state, apply, ask };
}

/** Whether the work needs more than the present turn of the event loop. */
const yields = (work: Promise<unknown>): Promise<boolean> =>
  Promise.race([work.then(() => false), new Promise<boolean>((resolve) => setImmediate(resolve, true))]);

test("a large coordinator writes its snapshot in several turns, with the state from before the later steps", async () => {
  const { clock, machine, apply } = coordinatorWith(3_000);
  const expected = machine.snapshot();
  const encode = machine.snapshotLater() ?? assert.fail();
  apply({ kind: "delete", clientId: "c0" });
  const written = encode();
  assert.ok(await yields(written));
  apply({ kind: "trim", source });
  apply({ kind: "abandon", host: "1:x" });
  await clock.settle();
  assert.ok(expected.equals(await written));
  assert.equal(coordinatorWith(10).machine.snapshotLater(), undefined);
});

test("a snapshot in progress does not show the changes that steps make within an object", () => {
  const { state, apply, ask } = coordinatorWith(1);
  const member = { kind: "join", filter: SHARED, session: 1, epoch: 1, isStored: true, window: 2, cut: [] } as const;
  const loans = () => [...(state.tables.groups.byFilter.get(SHARED)?.members.get("c0")?.deliveries.keys() ?? [])];
  const changes = [
    () => ask(0, { kind: "subscribe", filters: [[SHARED, 1, false]], cut: [], request: 1 }),
    () => ask(0, { kind: "acknowledge", released: [1], finished: [], lost: [] }),
    () => ask(0, { kind: "adopt", filter: SHARED, loans: [{ source, offset: 9, serial: 9 }] }),
    () => ask(1, { ...member, clientId: "c0" }),
    () => apply({ kind: "match", source, part: 0, matches: [[SHARED, [5, 2]]], next: 7 }),
    () => ask(1, { kind: "claim", loans: loans().slice(0, 1) }),
    () => ask(1, { kind: "leave", stays: true }),
    () => ask(2, { ...member, clientId: "other" }),
  ];
  for (const change of changes) {
    const [before, captured] = [encodeTables(state.tables), encodeTablesInSlices(state.tables)];
    change();
    assert.equal(finish(captured).toString(), before.toString());
    assert.ok(!encodeTables(state.tables).equals(before));
  }
});

test("a large coordinator reads a snapshot in several turns, and replaces its state only when it is restored", async () => {
  const bytes = coordinatorWith(4_000).machine.snapshot();
  const { clock, machine } = coordinatorWith(1);
  const before = machine.snapshot();
  const prepared = machine.prepareRestore(bytes) ?? assert.fail();
  assert.ok(await yields(prepared));
  await clock.settle();
  await prepared;
  assert.ok(machine.snapshot().equals(before));
  const expected = Buffer.from(bytes);
  // The prepared section needs no further reading.
  machine.restore(bytes.fill(0, 100));
  assert.ok(machine.snapshot().equals(expected));
});

test("a restore ignores the preparation of another snapshot, and refuses a snapshot whose preparation has failed", async () => {
  const { clock, machine } = coordinatorWith(1);
  const [small, large] = [machine.snapshot(), coordinatorWith(1_000).machine.snapshot()];
  await Promise.all([machine.prepareRestore(large), clock.settle()]);
  machine.restore(small);
  assert.ok(machine.snapshot().equals(small));
  await Promise.all([machine.prepareRestore(large.fill(0, 100)), clock.settle()]);
  assert.throws(() => machine.restore(large), SyntaxError);
});
