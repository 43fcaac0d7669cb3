import {
  checkFlowLink,
  type FlowLink,
  type FlowRelative,
  flowLimits,
  ON_FAILURE,
  type OnChildFailure,
} from "../../base/queues/flow-link.ts";
import { NO_JOB_OPTIONS } from "../../base/queues/job-options.ts";
import { shown } from "../../base/shown.ts";
import { checkNames, refuse } from "../options/option-checks.ts";
import { JOB_NAMES } from "../produce/send-job-options.ts";
import type { SendOptions, SendResult } from "../produce/send-options.ts";
import type { Topic } from "../topic.ts";
import type { StagedRecord } from "./staged-record.ts";

/** A job, and the jobs for which it waits. */
export interface Flow extends Omit<SendOptions, "signal" | "replace" | "debounceMs"> {
  /** The result of `Quire.topic`. */
  readonly topic: Pick<Topic<unknown>, "name" | "queue">;
  /** The queue group whose result of this job counts. A child in the topic of its parent may leave it out. */
  readonly group?: string;
  readonly value: unknown;
  /** At most 10,000. */
  readonly children?: readonly Flow[];
  /**
   * What happens to the parent if this job ends without success.
   * - `fail` (default): the parent becomes a dead letter.
   * - `skip`: the parent is cancelled.
   * - `hold`: the parent waits until the dead letter is retried with success, or is discarded.
   * - `ignore`: the parent runs without the result.
   */
  readonly onFailure?: OnChildFailure;
}

/** The places of the jobs of a flow, in its shape. */
export interface FlowResult extends SendResult {
  readonly children: readonly FlowResult[];
}

interface Node {
  readonly record: StagedRecord;
  readonly number: number;
  readonly group: string;
  readonly onFailure: number;
  readonly parent: Node | undefined;
  readonly children: Node[];
}

type Stage = (topic: Topic<unknown>, value: unknown, options: SendOptions) => StagedRecord;

const NAMES = [
  ...["topic", "group", "value", "children", "onFailure", "key", "headers", "timestampMs", "partition"],
  ...JOB_NAMES.filter((name) => name !== "replace" && name !== "debounceMs"),
];
const SAMPLE_ID = "0".repeat(36);

/**
 * The records of one flow in a transaction. They get their links in each attempt to commit, because a link names
 * partitions.
 *
 * @internal
 */
export class FlowPlan {
  readonly #nodes: Node[] = [];

  /** @throws QuireError INVALID_SETTING, INVALID_NAME, INVALID_FIELD, and the errors of `stage` */
  constructor(flow: Flow, stage: Stage) {
    this.#add(flow, undefined, 1, stage).record.flow = this;
  }

  get result(): FlowResult {
    return resultOf(this.#nodes[0] as Node);
  }

  /** Must be called when all records have their partitions. */
  link(flowId: string): void {
    for (const node of this.#nodes)
      node.record.job = { ...(node.record.job ?? NO_JOB_OPTIONS), flow: linkOf(node, flowId) };
  }

  #add(flow: Flow, parent: Node | undefined, depth: number, stage: Stage): Node {
    checkNames("sendFlow", flow, NAMES);
    const {
      topic,
      group = parent?.record.topic === topic?.name ? parent?.group : undefined,
      value,
      children = [],
      onFailure = "fail",
      ...options
    } = flow;
    if (typeof topic?.queue !== "function")
      refuse("topic", `topic is ${shown(topic)}; give each job of the flow the result of quire.topic(name)`);
    if (typeof group !== "string")
      refuse("group", `group is ${shown(group)}; name the queue group that runs this job of the flow`);
    if (!Array.isArray(children)) refuse("children", `children is ${shown(children)}; use a list of jobs`);
    if (!ON_FAILURE.includes(onFailure))
      refuse("onFailure", `onFailure is ${shown(onFailure)}; use one of ${ON_FAILURE.join(", ")}`);
    if (parent === undefined && flow.onFailure !== undefined)
      refuse("onFailure", "onFailure is set on the root of the flow; set it on the children that may fail");
    if (depth > flowLimits.depth)
      refuse(
        "children",
        `the flow has more than ${flowLimits.depth} levels, or contains itself; let a handler send the rest`,
      );
    if (this.#nodes.length === flowLimits.jobs)
      refuse("children", `the flow has more than ${flowLimits.jobs} jobs; divide it into smaller ones`);
    const record = stage(topic as Topic<unknown>, value, options);
    const node: Node = {
      record,
      number: this.#nodes.length,
      group,
      onFailure: ON_FAILURE.indexOf(onFailure),
      parent,
      children: [],
    };
    this.#nodes.push(node);
    for (const child of children) node.children.push(this.#add(child, node, depth + 1, stage));
    // A refusal by a broker would abort the transactions that share the commit.
    checkFlowLink(linkOf(node, SAMPLE_ID));
    return node;
  }
}

const relativeOf = ({ record, number, onFailure }: Node): FlowRelative => ({
  topic: record.topic,
  partition: Math.max(0, record.partition),
  node: number,
  onFailure,
});

const linkOf = ({ number, group, parent, children }: Node, flowId: string): FlowLink => ({
  flowId,
  node: number,
  group,
  parent: parent === undefined ? null : relativeOf(parent),
  children: children.map(relativeOf),
});

const resultOf = ({ record: { partition, offset, timestampMs }, children }: Node): FlowResult => ({
  partition,
  offset,
  timestampMs,
  children: children.map(resultOf),
});
