import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../../../src/base/errors.ts";
import { features } from "../../../../../src/base/feature-level.ts";
import { IdMode, NO_JOB_OPTIONS } from "../../../../../src/base/queues/job-options.ts";
import { batchOf } from "../../../../support/batches.ts";
import { AT, fixture } from "../../fixture.ts";

test("a leader that is behind with the cluster metadata refuses the retry of a batch with jobs, and keeps no memory for it", () => {
  const { dataPlane, view, replica } = fixture();
  const batch = batchOf(["x"], { producerId: 7 });
  const jobs = [{ position: 0, options: { ...NO_JOB_OPTIONS, jobId: "a" } }];
  const outcomes: string[] = [];
  const send = (): unknown =>
    dataPlane.produce({ ...AT, acks: "quorum", timeoutMs: 1_000, batch, jobs }, (outcome) => {
      outcomes.push(outcome instanceof QuireError ? outcome.reason : "written");
    });
  view.featureLevel = features.queues.level;
  replica.commitsAtOnce = false;
  send();
  Object.assign(view, { featureLevel: features.queues.level - 1, ready: false });
  send();
  replica.commitAll();
  send();
  assert.deepEqual([outcomes, dataPlane.inflightBytes], [["NOT_READY", "written", "NOT_READY"], 0]);
});

test("a unique job is refused below its feature level", () => {
  const { dataPlane, view } = fixture();
  const jobs = [{ position: 0, options: { ...NO_JOB_OPTIONS, jobId: "a", idMode: IdMode.unique } }];
  const outcomes: unknown[] = [];
  view.featureLevel = features.queues.level;
  dataPlane.produce({ ...AT, acks: "quorum", timeoutMs: 1_000, batch: batchOf(["x"]), jobs }, (outcome) =>
    outcomes.push(outcome),
  );
  assert.match(String(outcomes), /need feature level 9/);
});
