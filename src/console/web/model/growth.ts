/** Texts about growths, which the page and `quire topic` share. */
import { formatCount } from "../../../base/text/format.ts";
import { ancestorsOf, type GrownTopic } from "../../../base/topics/growth.ts";
import type { GrowthOutlook } from "../../api/messages.ts";

const OUTLOOK_TITLES = {
  unordered: "The order is not kept for these clients:",
  allOrdered: "No client that cannot keep the order is connected and has used the topic in the last minute.",
  waiting: "These groups read a new partition only after the older records of its parent:",
  noneWaiting: "No group that keeps the order is behind, so none has to wait long for a new partition.",
} as const;

/** Returns the title of the clients whose order is not kept. Undefined if none is known, but some may exist. */
export function unorderedTitle({ unordered, isComplete }: GrowthOutlook): string | undefined {
  if (unordered.length > 0) return OUTLOOK_TITLES.unordered;
  return isComplete ? OUTLOOK_TITLES.allOrdered : undefined;
}

/** The same for the groups that wait. */
export function waitingTitle({ waiting, isComplete }: GrowthOutlook): string | undefined {
  if (waiting.length > 0) return OUTLOOK_TITLES.waiting;
  return isComplete ? OUTLOOK_TITLES.noneWaiting : undefined;
}

/** `1 at offset 5,000`: the parent of a partition, and the fence in it. Empty for a partition that is no child. */
export function parentText(topic: GrownTopic, partition: number): string {
  const [parent] = ancestorsOf(topic, partition);
  if (parent === undefined) return "";
  return `${parent.partition}${parent.fence === null ? ", no fence yet" : ` at offset ${formatCount(parent.fence)}`}`;
}

/** Returns why a topic cannot grow to this number of partitions with `keepOrder`, or undefined if it can. */
export function factorProblem(present: number, wanted: number): string | undefined {
  if (wanted < present) return `Partitions cannot be removed, and the topic has ${present}`;
  if (wanted % present === 0) return undefined;
  const next = present * Math.ceil(wanted / present);
  return `Keeping the order needs a multiple of the present ${present} partitions, such as ${next}`;
}
