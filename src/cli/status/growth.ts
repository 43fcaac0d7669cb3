/** What `quire topic update --keep-order` shows before, during and after a growth. */
import { systemClock } from "../../base/system-ports.ts";
import { describeGrowth } from "../../base/topics/describe-growth.ts";
import { growthInProgress } from "../../base/topics/growth.ts";
import type { Topic, TopicDescription, UpdateTopicOptions } from "../../client/index.ts";
import type { GrowthOutlook } from "../../console/api/messages.ts";
import { unorderedTitle, waitingTitle } from "../../console/web/model/growth.ts";
import { plural } from "../output/print.ts";
import { showProgressBar } from "../output/progress-bar.ts";

const POLL_MS = 250;

const list = (title: string | undefined, items: readonly string[]): string[] =>
  title === undefined ? [] : [title, ...items.map((item) => `  ${item}`)];

export const orderLines = (outlook: GrowthOutlook): string[] => [
  ...list(unorderedTitle(outlook), outlook.unordered),
  ...outlook.notes,
];

export const waitingLines = (outlook: GrowthOutlook): string[] => list(waitingTitle(outlook), outlook.waiting);

/** Returns a line if a growth still lacks fences. */
export function unfinishedGrowthText(topic: TopicDescription): string[] {
  const growth = growthInProgress(topic);
  return growth === undefined ? [] : [`The topic ${describeGrowth(growth)}.`];
}

/** Makes the change, and meanwhile shows how many parents have their fence. */
export async function growWithProgress(topic: Topic<unknown>, change: UpdateTopicOptions): Promise<TopicDescription> {
  const bar = showProgressBar("Adding partitions");
  let isAsking = false;
  const show = async (): Promise<void> => {
    if (isAsking) return;
    isAsking = true;
    // The change itself reports a failure.
    const described = await topic.describe().catch(() => undefined);
    isAsking = false;
    const fences = (described && growthInProgress(described)?.fences) ?? [];
    const done = fences.filter((fence) => fence !== null).length;
    if (fences.length > 0) bar.update(done / fences.length, () => `${done} of ${plural(fences.length, "fence")}`);
  };
  const timer = systemClock.every(POLL_MS, () => void show());
  try {
    return await topic.update(change);
  } finally {
    timer.cancel();
    bar.stop();
  }
}
