import assert from "node:assert/strict";
import { test } from "node:test";
import { silentLogger } from "../../../src/base/ports.ts";
import { type ChildEvents, Supervisor } from "../../../src/cli/machine/supervisor.ts";
import { FakeClock } from "../../support/fake-clock.ts";

const CRASH = { how: "SIGKILL", isClean: false };
const CLEAN = { how: "exit code 0", isClean: true };

/** Supervises the brokers 1 and 1001. `taken` returns what has happened since its last call. */
function machine(newNodeIds: readonly number[] = []) {
  const clock = new FakeClock();
  const log: string[] = [];
  const children = new Map<number, ChildEvents>();
  const supervisor = new Supervisor({
    nodeIds: [1, 1001],
    newNodeIds,
    start(nodeId, events) {
      log.push(`start ${nodeId}`);
      children.set(nodeId, events);
      return { stop: () => void log.push(`stop ${nodeId}`), kill: () => void log.push(`kill ${nodeId}`) };
    },
    onReady: () => void log.push("ready"),
    clock,
    logger: silentLogger,
  });
  const child = (nodeId: number): ChildEvents => children.get(nodeId) ?? assert.fail(`broker ${nodeId} has started`);
  return { clock, supervisor, child, taken: () => log.splice(0) };
}

function servingMachine(): ReturnType<typeof machine> {
  const started = machine();
  started.child(1).onReady();
  assert.deepEqual(started.taken(), ["start 1", "start 1001"]);
  started.child(1001).onReady();
  assert.deepEqual(started.taken(), ["ready"]);
  return started;
}

test("a broker that dies starts again after a pause, which doubles up to 30 s and is short again after a minute of service", () => {
  const { clock, child, taken } = servingMachine();
  const restartsAfter = (pauseMs: number): void => {
    child(1001).onEnd(CRASH);
    clock.advance(pauseMs - 1);
    assert.deepEqual(taken(), []);
    clock.advance(1);
    assert.deepEqual(taken(), ["start 1001"]);
  };
  for (const pauseMs of [500, 1_000, 2_000, 4_000, 8_000, 16_000, 30_000, 30_000]) restartsAfter(pauseMs);
  child(1001).onReady();
  clock.advance(60_000);
  restartsAfter(500);
});

test("a stop cancels restarts, and kills a broker that hangs", async () => {
  const { clock, supervisor, child, taken } = servingMachine();
  child(1001).onEnd(CRASH);
  supervisor.stop();
  clock.advance(25_000);
  assert.deepEqual(taken(), ["stop 1", "kill 1"]);
  child(1).onEnd(CRASH);
  assert.equal(await supervisor.ended, "unclean");
});

test("a removed broker stays off, and the machine ends with its last broker", async () => {
  const { clock, supervisor, child, taken } = servingMachine();
  for (const nodeId of [1, 1001]) {
    child(nodeId).onRemoved();
    child(nodeId).onEnd(CLEAN);
    clock.advance(60_000);
    assert.deepEqual(taken(), []);
  }
  assert.equal(await supervisor.ended, "done");
});

test("the machine gives up only when none of its brokers could start", async () => {
  const { clock, supervisor, child, taken } = machine();
  child(1).onEnd(CRASH);
  clock.advance(500);
  child(1001).onEnd(CRASH);
  assert.deepEqual(taken(), ["start 1", "start 1001", "start 1", "stop 1"]);
  child(1).onEnd(CLEAN);
  assert.equal(await supervisor.ended, "unstartable");
  assert.equal(clock.timers, 0);
});

test("a new broker starts once, when the first one serves or is removed", () => {
  for (const event of ["onReady", "onRemoved"] as const) {
    const { child, taken } = machine([1001]);
    assert.deepEqual(taken(), ["start 1"]);
    child(1)[event]();
    child(1)[event]();
    assert.deepEqual(taken(), ["start 1001"]);
  }
});

test("a new broker does not start after a stop", async () => {
  const { supervisor, child, taken } = machine([1001]);
  supervisor.stop();
  child(1).onReady();
  child(1).onEnd(CLEAN);
  assert.deepEqual(taken(), ["start 1", "stop 1"]);
  assert.equal(await supervisor.ended, "done");
});
