/** The job option that makes a record part of a flow. `FlowLink` in the protocol describes its fields. */
import { QuireError } from "../errors.ts";
import { KIB, limits, MIB } from "../limits.ts";
import { checkQueueGroupName, checkTopicName } from "../names.ts";

/** What the failure of a child does to its parent. The position of each name is its number in the protocol. */
export const ON_FAILURE = ["fail", "skip", "hold", "ignore"] as const;
export type OnChildFailure = (typeof ON_FAILURE)[number];

/** The parent or a child of a job. Offsets are unknown until a flow is written, so a job has a number in its flow. */
export interface FlowRelative {
  readonly topic: string;
  readonly partition: number;
  readonly node: number;
  /** A position in `ON_FAILURE`. Only for a child. */
  readonly onFailure: number;
}

export interface FlowLink {
  readonly flowId: string;
  readonly node: number;
  readonly group: string;
  readonly parent?: FlowRelative | null;
  /** Sorted by `node`. */
  readonly children: readonly FlowRelative[];
}

export const flowLimits = {
  /** The jobs of one flow, which are numbered from 0. */
  jobs: 50_000,
  children: 10_000,
  /**
   * A shared commit with this many jobs takes no further flow. If its own jobs filled a partition, it could never
   * succeed.
   */
  jobsPerCommit: 10_000,
  /** The levels of a flow that the client sends, and that `GetFlow` follows. */
  depth: 1_000,
  /** Maximum of `flowLinkBytes`. The link shares a message with a record of 1 MiB. */
  linkBytes: 640 * KIB,
  /** A partition whose flows take this much memory refuses further ones. */
  admittedBytes: 48 * MIB,
  /** The restored jobs beyond `admittedBytes` that have a mark. Further ones are only in the log. */
  backlogJobs: 500_000,
  /** The results of accepted flows may fill a partition up to here. */
  keptBytes: 128 * MIB,
  /**
   * A job that nobody needs is kept for at least this time. A backup reads the progress of all groups and flows within
   * it.
   */
  keptMsMin: 10_000,
  /** Near `keptBytes`, only the leader keeps such jobs, up to this size. */
  forgottenBytes: 128 * MIB,
} as const;

const RELATIVE_BYTES = 20;
const FLOW_ID = /^[\w-]{1,64}$/;

/** Returns an upper bound for the size of a link in a message. */
export const flowLinkBytes = ({ flowId, group, parent, children }: FlowLink): number =>
  children.reduce(
    (sum, { topic }) => sum + RELATIVE_BYTES + topic.length,
    2 * RELATIVE_BYTES + flowId.length + group.length + (parent?.topic.length ?? 0),
  );

/**
 * A parent has a lower number than its children, so no flow has a cycle.
 *
 * @throws QuireError INVALID_FIELD, INVALID_NAME
 */
export function checkFlowLink(link: FlowLink, bytesMax: number = flowLimits.linkBytes): void {
  const { flowId, node, group, parent, children } = link;
  if (!FLOW_ID.test(flowId))
    refuse("flow_id", "must have 1 to 64 of the characters A-Z a-z 0-9 _ -; use a random UUID");
  checkQueueGroupName(group);
  checkRange("node", node, 0, flowLimits.jobs - 1);
  if (children.length > flowLimits.children)
    refuse("children", `has ${children.length} jobs; the limit is ${flowLimits.children}: add a level of parents`);
  const bytes = flowLinkBytes(link);
  if (bytes > bytesMax)
    refuse("children", `take ${bytes} bytes to name; the limit is ${bytesMax}: add a level of parents`);
  if (parent != null) checkRelative("parent", parent, 0, node - 1);
  children.forEach((child, at) =>
    checkRelative("children", child, (children[at - 1]?.node ?? node) + 1, flowLimits.jobs - 1),
  );
}

/** The topics of a copy may have longer names, so only its message limits the size of a link. */
export const checkCopiedLink = (link: FlowLink): void => checkFlowLink(link, Number.POSITIVE_INFINITY);

export type RenameTopic = (topic: string) => string;

/** Cuts a name that becomes too long. Such a topic has no copy, but the link must stay valid. */
export const prefixedTopic = (prefix: string, topic: string): string =>
  (prefix + topic).slice(0, limits.topicNameLength);

export function renamedLink(link: FlowLink, rename: RenameTopic): FlowLink {
  const renamed = (relative: FlowRelative): FlowRelative => ({ ...relative, topic: rename(relative.topic) });
  return { ...link, parent: link.parent == null ? null : renamed(link.parent), children: link.children.map(renamed) };
}

/** Returns the topics of all parents and children. */
export const linkedTopics = (links: readonly FlowLink[]): string[] => [
  ...new Set(links.flatMap(({ parent, children }) => children.concat(parent ?? []).map(({ topic }) => topic))),
];

/** The warning of a backup, a restore or a mirror. It follows the name of a topic. */
export const cutFlowsText = (lacking: readonly string[]): string =>
  `has flows with jobs in topics that are left out (${lacking.join(", ")}), ` +
  "and a missing child counts as failed; choose all topics of a flow";

function checkRelative(
  field: string,
  { topic, partition, node, onFailure }: FlowRelative,
  nodeMin: number,
  nodeMax: number,
): void {
  checkTopicName(topic);
  checkRange(`${field}.partition`, partition, 0, 2 ** 31 - 1);
  checkRange(`${field}.node`, node, nodeMin, nodeMax);
  checkRange(`${field}.on_failure`, onFailure, 0, ON_FAILURE.length - 1);
}

function checkRange(field: string, value: number, min: number, max: number): void {
  if (!Number.isInteger(value) || value < min || value > max)
    refuse(field, `is ${value}; use a whole number from ${min} to ${max}`);
}

function refuse(name: string, description: string): never {
  const field = `flow.${name}`;
  throw new QuireError("INVALID_FIELD", `${field} ${description}`, {
    details: { field },
    fields: [{ field, description }],
  });
}
