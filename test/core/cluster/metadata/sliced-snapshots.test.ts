import assert from "node:assert/strict";
import { test } from "node:test";
import { parseJsonInSlices } from "../../../../src/base/algorithms/parse-json-in-slices.ts";
import { Scheduler } from "../../../../src/base/scheduler/scheduler.ts";
import { finish } from "../../../../src/base/scheduler/sliced.ts";
import { MetadataMachine } from "../../../../src/core/cluster/metadata/metadata-machine.ts";
import { founding, node, spec } from "../examples.ts";
import { ManualClock } from "../manual-clock.ts";

function machineWith(topics: number) {
  const clock = new ManualClock();
  const machine = new MetadataMachine(founding(1, 2, 3), [], new Scheduler(clock));
  for (let at = 0; at < topics; at++) {
    const [topic, placements] = [`t${at}`, [[1, 2, 3].map(node)]];
    machine.state.apply({ kind: "create-topic", topicId: `${at}`, createdMs: 0, spec: spec(topic), placements });
    machine.state.apply({ kind: "configure-queue", topic, name: "q", create: "earliest", settings: {} });
  }
  return { clock, machine };
}

/** Whether the work needs more than the present turn of the event loop. */
const yields = (work: Promise<unknown>): Promise<boolean> =>
  Promise.race([work.then(() => false), new Promise<boolean>((resolve) => setImmediate(resolve, true))]);

test("a large snapshot is written in several turns, and shows the state from before the later commands", async () => {
  const { clock, machine } = machineWith(3_000);
  const expected = machine.snapshot();
  const encode = machine.snapshotLater();
  machine.state.apply({ kind: "delete-topic", name: "t0" });
  const written = encode();
  assert.ok(await yields(written));
  machine.state.apply({ kind: "delete-topic", name: "t2999" });
  await clock.settle();
  assert.ok(expected.equals(await written));
});

test("a large snapshot is read in several turns, and replaces the state only when it is restored", async () => {
  const bytes = machineWith(1_500).machine.snapshot();
  const { clock, machine } = machineWith(1);
  const before = machine.snapshot();
  const prepared = machine.prepareRestore(bytes);
  assert.ok(await yields(prepared));
  await clock.settle();
  await prepared;
  assert.ok(machine.snapshot().equals(before));
  const expected = Buffer.from(bytes);
  // The prepared state needs no further reading.
  machine.restore(bytes.fill(0));
  assert.ok(machine.snapshot().equals(expected));
});

test("a restore ignores the preparation of another snapshot, and refuses a snapshot whose preparation has failed", async () => {
  const { machine } = machineWith(1);
  const [one, two] = [machine.snapshot(), machineWith(2).machine.snapshot()];
  await machine.prepareRestore(two);
  machine.restore(one);
  assert.ok(machine.snapshot().equals(one));
  const newer = Buffer.from('{"version":99}');
  await machine.prepareRestore(newer);
  assert.throws(() => machine.restore(newer), { reason: "UNSUPPORTED" });
});

test("JSON that is parsed in slices equals JSON that is parsed at once, wherever a step ends", () => {
  const odd = ['a"b', "\\", '\\"', ",:[]{}", "é😀", "", null, -1.5, true, [], {}];
  for (let padding = 0; padding < 12; padding++) {
    const long = `${"x".repeat(padding)}${'\\",]}:é'.repeat(2_000)}`;
    const rows = Array.from({ length: 200 }, (_, at) => ({ 'k:",': odd, at }));
    const json = JSON.stringify({ long, [long]: [rows, long], 'x":y': { rows, ["__proto__"]: odd }, last: [long] });
    assert.equal(JSON.stringify(finish(parseJsonInSlices(Buffer.from(json)))), json);
    assert.throws(() => finish(parseJsonInSlices(Buffer.from(json.slice(0, -padding - 1)))), SyntaxError);
  }
});
