import assert from "node:assert/strict";
import { test } from "node:test";
import { postponementsOf } from "../../../../../src/core/broker/backup/details/postponements.ts";
import { ByteReader, ByteWriter } from "../../../../../src/core/broker/formats/bytes.ts";
import { GroupState } from "../../../../../src/core/broker/queues/state/group-state.ts";
import { GroupSteps } from "../../../../../src/core/broker/queues/state/group-steps.ts";
import type { GroupStep } from "../../../../../src/core/broker/queues/state/queue-steps.ts";
import { ATTEMPTS } from "../../../../support/job-details.ts";

const GRANT = { kind: "grant", group: 1, lease: 1, worker: "w", leaseMs: 1_000, offsets: [0] } as const;

/** Returns the state from a snapshot after the steps. */
function after(steps: GroupStep[], group = new GroupState(false, 0)): GroupState {
  for (const step of steps)
    new GroupSteps(group, { term: 1, timeMs: 1, nextOffset: 2, observer: undefined }).apply(step);
  const writer = new ByteWriter();
  group.write(writer);
  return GroupState.read(new ByteReader(writer.written));
}

test("a job whose deadline was moved counts as postponed until then", () => {
  const grant = { ...GRANT, offsets: [0, 1], deadlines: { untilMs: 5, forMs: 4 } };
  const group = after([
    grant,
    { kind: "deadline", group: 1, lease: 1, offsets: [0], untilMs: ATTEMPTS.dueMs, forMs: 8 },
  ]);
  assert.deepEqual(postponementsOf(group, 1).jobs, [ATTEMPTS]);
});

test("the source finishes a job with a copied history, unless a worker of the copy has had it", () => {
  const jobs = [0, 1].map((offset) => ({ ...ATTEMPTS, offset, priority: 0, key: 0 }));
  const copied = { kind: "follow-attempts", group: 1, jobs } as const;
  const worked = after([copied, GRANT, { kind: "settle", group: 1, lease: 1, ending: "postponed" }, copied]);
  const group = after([{ kind: "follow", group: 1, before: 2 }], worked);
  assert.deepEqual([group.tried.get(0)?.attempts, group.isUnfinished(1)], [2, false]);
});
