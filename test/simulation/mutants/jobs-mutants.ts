import { type Mutant, mutantsOf } from "./mutant.ts";

const mutant = mutantsOf("jobs");

const STATE = "core/broker/queues/state/queue-state.ts";
const FLOW_STATE = "core/broker/queues/flows/flow-state.ts";
const FLOW_JOB = "core/broker/queues/flows/flow-job.ts";
const IDS = "core/broker/queues/ids/batch-ids.ts";
const ALLOCATOR = "core/broker/queues/tenants/tenant-allocator.ts";

/** One mistake for each promise that `npm run sim -- --jobs` checks. */
export const jobsMutants: readonly Mutant[] = [
  mutant("the children of an aborted flow stay", [
    STATE,
    "omit(from, to) {",
    "omit(from, to) { if (to === from + 1 && this.flows?.jobs.get(from)?.unmet === 0) return;",
  ]),
  mutant("a parent does not wait for its last child", [
    FLOW_JOB,
    "this.unmet = link.children.length;",
    "this.unmet = Math.min(2, link.children.length);",
  ]),
  mutant("a parent that is done waits again", [
    STATE,
    "this.flows?.stepped(step, result);",
    'this.flows?.stepped(step, result); if (step.ending === "done") for (const at of step.offsets) if (this.flows?.jobs.get(at)?.childEnds.length) group.reopen(at, at + 1);',
  ]),
  mutant("a parent gets the result of another job in the lease of its child", [
    FLOW_STATE,
    "step.results?.at(at)",
    "step.results?.at(0)",
  ]),
  mutant("a wait gets the result of an attempt that was refused", [
    "core/broker/queues/results/note-results.ts",
    "if (!isAccepted)",
    "if (false)",
  ]),
  mutant("a running job does not hold its unique id", [IDS, "!this.#succeededIn(id).has(offset)", "false"]),
  mutant("a job holds its unique id until all groups have finished it", [IDS, "!group.isUnfinished(offset) ||", ""]),
  mutant("a debounced job in a transaction replaces itself too", [
    STATE,
    "applyIdEffect(this, offset, effect, entry)",
    "applyIdEffect(this, offset, { ...effect, replaces: effect.replaces?.concat(offset) }, entry)",
  ]),
  mutant("the running jobs of a tenant do not count", [ALLOCATOR, "this.#concurrency - running", "this.#concurrency"]),
  mutant("the starts of a tenant are not charged", [ALLOCATOR, "this.#rates.charge(tenant, next());", "next();"]),
  mutant("a schedule overlaps after a change of leader", [
    "core/broker/queues/leader/last-occurrence.ts",
    "offset === undefined || !state.isAwaited(offset)",
    "offset === undefined || offset < (led.since ??= replica.highWatermark) || !state.isAwaited(offset)",
  ]),
  mutant("the parent of a failed child waits for ever", [
    "core/broker/queues/flows/flow-runner.ts",
    "job.fatal === 0",
    "true",
  ]),
  mutant("a snapshot lacks the finished jobs of flows", [
    FLOW_STATE,
    "writeFlowJob(writer, job);",
    "if (job.ends.length === 0) writeFlowJob(writer, job);",
  ]),
];
