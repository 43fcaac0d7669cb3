import assert from "node:assert/strict";
import { test } from "node:test";
import {
  type CopiedFlowJob,
  encodeFlowJobs,
  importFlowJobs,
} from "../../../../../src/core/broker/queues/flows/flow-copy.ts";
import { BLOCKED_MS } from "../../../../../src/core/broker/queues/flows/flow-job.ts";
import { FlowState } from "../../../../../src/core/broker/queues/flows/flow-state.ts";
import { Marks } from "../../../../../src/core/broker/queues/state/marks.ts";
import { END, FLOW_JOB } from "../../../../support/job-details.ts";

const stepOf = (job: CopiedFlowJob, nowMs = 1) =>
  ({ kind: "import-flows", nowMs, groups: [["run", 7]], rows: encodeFlowJobs([job]).toString("base64") }) as const;

test("an import creates a parent for which the copy had no room, and makes it due once", () => {
  const [flows, marks] = [new FlowState(), new Marks()];
  marks.append([
    { offset: FLOW_JOB.offset, priority: 0, isDelayed: true, timeMs: BLOCKED_MS, expiresMs: 0, key: 0, tenant: 0 },
  ]);
  for (const nowMs of [100, 200]) importFlowJobs(flows, stepOf(FLOW_JOB, nowMs), marks);
  assert.deepEqual(
    [marks.pages[0]?.lastTimeMs, flows.blocked.size, flows.jobs.get(FLOW_JOB.offset)?.childEnds],
    [100, 0, [END]],
  );
});

test("an imported end goes to the group with the name in the link, and replaces neither a newer one nor a success", () => {
  const flows = new FlowState();
  const states = (["pending", "dead", "done", "dead"] as const).map((state, at) => {
    importFlowJobs(flows, stepOf({ ...FLOW_JOB, end: { ...END, state, version: at === 0 ? 2 : 1 } }), new Marks());
    return flows.jobs.get(FLOW_JOB.offset)?.endIn(7)?.state;
  });
  assert.deepEqual(states, ["pending", "pending", "done", "done"]);
});
