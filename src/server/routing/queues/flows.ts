/** Reads flows through any broker. */
import type { CallContext } from "../../../base/call-context.ts";
import { toQuireError } from "../../../base/errors.ts";
import { MIB, queueLimits } from "../../../base/limits.ts";
import { type FlowRelative, flowLimits } from "../../../base/queues/flow-link.ts";
import { isGone } from "../../../core/broker/queues/flows/flow-lookup.ts";
import type { FlowAnswer, FlowKind, FlowRequest, FlowView } from "../../../core/broker/queues/flows/flows-port.ts";
import type { TopicPartition } from "../../../core/cluster/view.ts";
import type { Routing } from "../routing.ts";

export interface ListedFlowJob extends TopicPartition {
  readonly group: string;
  readonly offset: number;
  readonly jobId: string;
  readonly state: string;
  readonly error: string;
  readonly onFailure: number;
  /** The position of the parent in the list; -1 for the first job. */
  readonly parent: number;
  readonly childCount: number;
}

type Found = TopicPartition & { readonly view: FlowView };
type Child = FlowRelative & {
  readonly parent: number;
  readonly parentNode: number;
  readonly end: FlowView["childEnds"][number] | undefined;
};

const LIST_BYTES = 3 * MIB;
const JOB_BYTES = 48;

export function askFlows<Kind extends FlowKind>(
  routing: Routing,
  request: FlowRequest<Kind> & { readonly kind: Kind },
  context: CallContext,
): Promise<FlowAnswer<Kind>> {
  return routing.queueCalls.flows({ request: request as FlowRequest }, context) as Promise<FlowAnswer<Kind>>;
}

/**
 * Returns the jobs of the flow with this job, level by level, as far as they fit into a response. Empty if the job is
 * in no known flow.
 */
export async function listFlow(
  routing: Routing,
  at: TopicPartition,
  offset: number,
  context: CallContext,
): Promise<ListedFlowJob[]> {
  const [view] = await askFlows(routing, { kind: "view", ...at, jobs: [offset] }, context);
  if (view == null || !maySee(context, view)) return [];
  const root = await rootOf(routing, { ...at, view }, context);
  const jobs = [listed({ ...root, onFailure: 0, parent: -1, end: null }, root.view)];
  let bytes = 0;
  let level = childrenOf(root.view, 0);
  for (let depth = 1; level.length > 0 && depth < flowLimits.depth; depth++) {
    const next: Child[] = [];
    const views = await viewsOf(routing, view.link.flowId, level, context);
    for (const child of level) {
      const found = views.get(child);
      const job = listed(child, found);
      bytes += JOB_BYTES + job.topic.length + job.group.length + Buffer.byteLength(job.jobId + job.error);
      if (bytes > LIST_BYTES) return jobs;
      if (found?.link.parent?.node === child.parentNode && next.length < flowLimits.jobs)
        next.push(...childrenOf(found, jobs.length));
      jobs.push(job);
    }
    level = next;
  }
  return jobs;
}

async function rootOf(routing: Routing, start: Found, context: CallContext): Promise<Found> {
  let root = start;
  for (
    let depth = 1, { parent } = root.view.link;
    parent != null && depth < flowLimits.depth;
    { parent } = root.view.link, depth++
  ) {
    const view = (await viewsOf(routing, start.view.link.flowId, [parent], context)).get(parent);
    if (view === undefined) break;
    root = { topic: parent.topic, partition: parent.partition, view };
  }
  return root;
}

const childrenOf = ({ link, childEnds }: FlowView, parent: number): Child[] =>
  link.children.map((child, at) => ({ ...child, parent, parentNode: link.node, end: childEnds[at] }));

/** Without a view, a job has only what its parent knows of it. */
function listed(
  { topic, partition, onFailure, parent, end }: Omit<Child, "node" | "parentNode">,
  view: FlowView | undefined,
): ListedFlowJob {
  const { offset = end?.offset ?? -1, jobId = "", state = end?.state ?? "pending", error = "", link } = view ?? {};
  return {
    topic,
    partition,
    onFailure,
    parent,
    offset,
    jobId,
    state,
    error,
    group: link?.group ?? "",
    childCount: link?.children.length ?? 0,
  };
}

/** Leaves out the jobs that are forgotten, and those that the caller may not list. */
async function viewsOf(
  routing: Routing,
  flowId: string,
  relatives: readonly FlowRelative[],
  context: CallContext,
): Promise<Map<FlowRelative, FlowView>> {
  const { permissions } = context;
  const byPartition = Map.groupBy(relatives, ({ topic, partition }) => `${topic}/${partition}`);
  const views = new Map<FlowRelative, FlowView>();
  for (const open of byPartition.values()) {
    const { topic, partition } = open[0] as FlowRelative;
    while (open.length > 0 && permissions?.allows({ operation: "read", resource: "topic", name: topic }) !== false) {
      const jobs = open.slice(0, queueLimits.jobsAtOnce).map(({ node }) => ({ flowId, node }));
      const answers = await askFlows(routing, { kind: "view", topic, partition, jobs }, context).catch(
        (thrown: unknown) => {
          if (isGone(toQuireError(thrown))) return jobs.map(() => null);
          throw thrown;
        },
      );
      open.splice(0, answers.length).forEach((relative, at) => {
        const view = answers[at];
        if (view != null && maySee(context, view)) views.set(relative, view);
      });
    }
  }
  return views;
}

const maySee = ({ permissions }: CallContext, { link }: FlowView): boolean =>
  permissions?.allows({ operation: "describe", resource: "group", name: link.group }) ?? true;
