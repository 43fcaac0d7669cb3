import assert from "node:assert/strict";
import { test } from "node:test";
import { JobPromises } from "./job-promises.ts";
import type { IntendedJob, JobStory } from "./job-story.ts";

const intended = (more: Partial<IntendedJob> = {}): IntendedJob => ({
  name: "j",
  topic: "t",
  group: "g",
  options: {},
  children: [],
  ...more,
});
const DONE = {
  group: "g",
  partition: 0,
  isTransactional: true,
  proposedMs: 0,
  endedMs: 10,
  lease: 1,
  hasSucceeded: true,
  mayBeCancelled: false,
};

function violatedBy(
  sends: readonly IntendedJob[],
  ...stories: readonly (Partial<JobStory> & Pick<JobStory, "job">)[]
): string[] {
  const invariants: string[] = [];
  const promises = new JobPromises((_, { invariant }) => invariants.push(invariant));
  for (const [offset, story] of stories.entries())
    promises.appended({ ...DONE, stage: "finished", ends: ["done"], offset, ...story }, false);
  promises.checkAtEnd(sends);
  return invariants;
}

test("a flow must have each job once, or none if it is not acknowledged", () => {
  const child = intended();
  const root = intended({ children: [child] });
  const broken = ["a flow exists as a whole or not at all"];

  assert.deepEqual(violatedBy([root], { job: child, stage: "aborted" }), []);
  assert.deepEqual(violatedBy([root], { job: root }, { job: child }), []);
  assert.deepEqual(violatedBy([root], { job: root, stage: "aborted" }, { job: child }), broken);
  assert.deepEqual(violatedBy([root], { job: root }, { job: child }, { job: child }), broken);
  assert.deepEqual(violatedBy([{ ...root, place: { partition: 0, offset: 0 } }]), broken);
});

test("only a committed send before its end may replace a debounced job", () => {
  const job = intended({ options: { jobId: "id", debounceMs: 100 } });
  const after = (successor: Partial<JobStory>): string[] =>
    violatedBy([], { job, ends: ["cancelled"] }, { job, ...successor });

  assert.deepEqual(after({}), []);
  assert.deepEqual(after({ stage: "aborted" }), ["the last debounced send runs"]);
  assert.deepEqual(after({ proposedMs: 11 }), ["the last debounced send runs"]);
});
