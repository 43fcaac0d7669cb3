import type { FlowLink, FlowRelative } from "../../base/queues/flow-link.ts";
import type { PartitionRecords } from "../../server/routing/plain-record.ts";
import { refuseField } from "../validate.ts";

interface PlacedJob {
  readonly topic: string;
  readonly partition: number;
  readonly position: number;
  readonly link: FlowLink;
}

/**
 * Refuses flows whose jobs do not name each other. Their parents would otherwise fail later, as if a child had been
 * deleted. Only a request that contains a whole transaction can be checked.
 *
 * @throws QuireError INVALID_FIELD
 */
export function checkWholeFlows(
  parts: readonly (PartitionRecords & { readonly topic: string })[],
  fieldOf: (position: number) => string,
): void {
  const jobs = new Map<string, PlacedJob>();
  const refuse = (job: PlacedJob, field: string, problem: string, remedy: string): never =>
    refuseField(`${fieldOf(job.position)}.job.flow.${field}`, problem, remedy);
  for (const { topic, partition, positions, records } of parts) {
    records.forEach((record, at) => {
      const link = record.job?.flow;
      if (link == null) return;
      const job = { topic, partition, position: positions[at] as number, link };
      const key = keyOf(link, link.node);
      if (jobs.has(key))
        refuse(job, "node", `is ${link.node} in two records`, "give each job of a flow its own number");
      jobs.set(key, job);
    });
  }
  const find = (job: PlacedJob, field: string, { topic, partition, node }: FlowRelative): PlacedJob => {
    const found =
      jobs.get(keyOf(job.link, node)) ??
      refuse(job, field, `names node ${node}, which is missing`, "send all jobs of a flow in one request");
    if (found.topic === topic && found.partition === partition) return found;
    const problem = `names node ${node} in ${topic}/${partition}, but its record goes to ${found.topic}/${found.partition}`;
    return refuse(job, field, problem, "set the same topic and partition in the link and in topics");
  };
  const awaited = new Set<PlacedJob>();
  for (const job of jobs.values()) {
    for (const relative of job.link.children) {
      const child = find(job, "children", relative);
      if (child.link.parent?.node !== job.link.node)
        refuse(child, "parent", `is not node ${job.link.node}, which has this child`, "name that job");
      awaited.add(child);
    }
  }
  for (const job of jobs.values()) {
    if (job.link.parent == null) continue;
    const parent = find(job, "parent", job.link.parent);
    if (!awaited.has(job))
      refuse(parent, "children", `lacks node ${job.link.node}, which has this parent`, "add that job");
  }
}

const keyOf = ({ flowId }: FlowLink, node: number): string => `${flowId}/${node}`;
