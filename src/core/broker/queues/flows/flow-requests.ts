/** Answers the requests about the flows of one partition. */
import { unreachable } from "../../../../base/assert.ts";
import { flowLinkBytes } from "../../../../base/queues/flow-link.ts";
import type { LedQueuePartition } from "../leader/led-partition.ts";
import { timeUnknown } from "../queue-services.ts";
import { type FlowJob, type JobEnd, MISSING } from "./flow-job.ts";
import { endOf, groupIdOf, isCommitted } from "./flow-lookup.ts";
import type { ChildEnd } from "./flow-steps.ts";
import {
  type ChildrenPage,
  FLOW_MESSAGE_BYTES,
  type FlowAnswer,
  type FlowKind,
  type FlowRequest,
  type FlowView,
  jsonBytesOf,
} from "./flows-port.ts";

/**
 * Resolves when a quorum has confirmed that this broker leads. A replaced leader lacks the newest jobs, and must not
 * answer that they do not exist.
 */
type Confirm = () => Promise<unknown>;

export async function answerFlows(
  partition: LedQueuePartition,
  request: FlowRequest,
  confirm: Confirm,
): Promise<FlowAnswer<FlowKind>> {
  switch (request.kind) {
    case "report":
      return await receive(partition, request, confirm);
    case "audit":
      await confirm();
      return audit(partition, request);
    case "view":
      await confirm();
      return view(partition, request);
    case "children":
      // The children of a job that is due never change.
      if (request.offsets.some((offset) => partition.state.flows?.jobs.get(offset)?.unmet !== 0)) await confirm();
      return await children(partition, request);
    default:
      return unreachable(request);
  }
}

export async function writeEnds({ services, writer }: LedQueuePartition, ends: readonly ChildEnd[]): Promise<void> {
  const nowMs = services.nowMs();
  if (nowMs === 0) throw timeUnknown();
  await writer.write({ kind: "flow-ends", nowMs, ends });
}

/**
 * A child runs only after its whole flow is written, so an unknown parent is in the backlog, or was finished and
 * forgotten.
 */
async function receive(
  partition: LedQueuePartition,
  { from, reports }: FlowRequest<"report">,
  confirm: Confirm,
): Promise<number[]> {
  const again: number[] = [];
  const ends: ChildEnd[] = [];
  reports.forEach(([[flowId, node, child], end], at) => {
    const parent = partition.state.flows?.find({ flowId, node });
    if (parent === undefined && partition.state.flowEntries.backlog?.mayHave(flowId) === true) again.push(at);
    if (parent === undefined) return;
    const position = parent.positionOf({ topic: from.topic, partition: from.partition, node: child });
    if (!isCommitted(partition, parent)) again.push(at);
    else if (parent.accepts(position, end)) ends.push([parent.offset, position, end]);
  });
  await (ends.length > 0 ? writeEnds(partition, ends) : confirm());
  return again;
}

/** Returns the answers for the first items, as far as they fit into a message. */
function fitting<Item, Answer>(
  items: readonly Item[],
  answerOf: (item: Item) => Answer,
  bytesOf: (answer: Answer) => number,
): Answer[] {
  const answers: Answer[] = [];
  for (
    let bytes = 0;
    answers.length < items.length && bytes < FLOW_MESSAGE_BYTES;
    bytes += bytesOf(answers.at(-1) as Answer)
  ) {
    answers.push(answerOf(items[answers.length] as Item));
  }
  return answers;
}

/** Only the parent that a child names gets its result. */
const audit = (partition: LedQueuePartition, { from, edges }: FlowRequest<"audit">): (JobEnd | null)[] =>
  fitting(
    edges,
    ([flowId, parentNode, node]) => {
      const job = partition.state.flows?.find({ flowId, node });
      if (job === undefined) return partition.state.flowEntries.backlog?.mayHave(flowId) === true ? null : MISSING;
      if (!isCommitted(partition, job)) return null;
      const { parent } = job.link;
      const isParent =
        parent?.topic === from.topic && parent.partition === from.partition && parent.node === parentNode;
      return isParent ? (endOf(partition, job) ?? null) : MISSING;
    },
    (end) => jsonBytesOf(end ?? undefined),
  );

const view = (partition: LedQueuePartition, { jobs }: FlowRequest<"view">): (FlowView | null)[] =>
  fitting(
    jobs,
    (key) => {
      const { flows } = partition.state;
      const job = typeof key === "number" ? flows?.jobs.get(key) : flows?.find(key);
      if (job === undefined) return null;
      const childEnds = job.childEnds.map((end) =>
        end === undefined ? null : { state: end.state, offset: end.offset },
      );
      return { offset: job.offset, jobId: job.jobId, link: job.link, childEnds, ...stateOf(partition, job) };
    },
    (found) => (found === null ? 0 : 6 * (flowLinkBytes(found.link) + found.error.length + found.jobId.length)),
  );

function stateOf(partition: LedQueuePartition, job: FlowJob): Pick<FlowView, "state" | "error"> {
  const end = endOf(partition, job);
  if (end !== undefined && end.state !== "pending") return { state: end.state, error: end.error };
  const group = partition.state.groups.get(groupIdOf(partition, job));
  const { error = "", deadReason, dueMs = job.dueMs, attempts = 0 } = group?.tried.get(job.offset) ?? {};
  if (deadReason !== undefined) return { state: "dead", error };
  if (job.unmet > 0) return { state: "blocked", error };
  if (group?.leased.has(job.offset) === true) return { state: "running", error };
  return { state: dueMs <= partition.services.nowMs() ? "waiting" : attempts > 0 ? "retrying" : "delayed", error };
}

async function children(
  partition: LedQueuePartition,
  { offsets, skip }: FlowRequest<"children">,
): Promise<ChildrenPage[]> {
  const pages: ChildrenPage[] = [];
  let bytes = 0;
  for (const offset of offsets) {
    if (bytes >= FLOW_MESSAGE_BYTES) break;
    const job = partition.state.flows?.jobs.get(offset);
    const all = job?.link.children ?? [];
    const page: ChildrenPage["children"][number][] = [];
    for (
      let at = pages.length === 0 ? skip : 0, child = all[at];
      child !== undefined && bytes < FLOW_MESSAGE_BYTES;
      child = all[++at]
    ) {
      page.push({ ...child, end: job?.childEnds[at] ?? null });
      bytes += child.topic.length + jsonBytesOf(job?.childEnds[at]);
    }
    pages.push({
      count: all.length,
      children: page,
      isForgotten: job === undefined && (await mayBeParent(partition, offset)),
    });
  }
  return pages;
}

async function mayBeParent({ batches, replica }: LedQueuePartition, offset: number): Promise<boolean> {
  const batch = offset < replica.highWatermark ? await batches.load(offset) : undefined;
  return batch === undefined || (batch.job(batch.positionOf(offset))?.flow?.children.length ?? 0) > 0;
}
