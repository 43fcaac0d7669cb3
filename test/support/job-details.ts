import type { DetailsPage } from "../../src/core/broker/backup/details/details-page.ts";
import type { CopiedFlowJob } from "../../src/core/broker/queues/flows/flow-copy.ts";
import type { JobEnd } from "../../src/core/broker/queues/flows/flow-job.ts";
import { FinishedPage } from "../../src/core/broker/queues/results/finished-page.ts";

export const END: JobEnd = { state: "done", version: 1, offset: 3, jobId: "c", result: "Nw==", error: "" };
const link = {
  flowId: "f",
  node: 0,
  group: "run",
  parent: null,
  children: [{ topic: "t", partition: 1, node: 1, onFailure: 2 }],
};
export const FLOW_JOB: CopiedFlowJob = { offset: 5, link, jobId: "p", dueMs: 9, end: undefined, childEnds: [[0, END]] };

const finished = new FinishedPage();
finished.add({ offset: 4, timeMs: 8, id: [1, 2], outcome: "done", attempts: 1, error: "", result: "Nw==" });

/** A page with one item of each kind. */
export const DETAILS: DetailsPage = {
  flows: [FLOW_JOB],
  groups: [{ group: "run", finished: finished.bytes, moved: [[6, 7]] }],
};

export const ATTEMPTS = {
  offset: 0,
  dueMs: 9,
  attempts: 1,
  failures: 0,
  lostLeases: 0,
  holdsKey: true,
  mayExpire: false,
};
export const POSTPONEMENTS: DetailsPage = {
  flows: [],
  groups: [{ group: "run", finished: Buffer.alloc(0), moved: [], postponed: { jobs: [ATTEMPTS], pauses: [[5, 6]] } }],
};
