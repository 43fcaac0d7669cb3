/** The rules by which the growths of a topic change. */
import { QuireError } from "../../../base/errors.ts";
import { limits } from "../../../base/limits.ts";
import { readOnlyTopic } from "../../../base/refusals.ts";
import { isInternalTopic } from "../../../base/topics/coordinator-topic.ts";
import { describeGrowth } from "../../../base/topics/describe-growth.ts";
import { type Growth, growthInProgress } from "../../../base/topics/growth.ts";
import type { TopicChange, TopicInfo } from "../view.ts";

export interface RecordedFence {
  /** Identifies the growth. */
  readonly to: number;
  readonly parent: number;
  readonly offset: number;
}

/** Records fences, or lowers recorded ones. */
export interface RecordFences {
  readonly kind: "record-fences";
  readonly topicId: string;
  readonly fences: readonly RecordedFence[];
}

/**
 * Returns the growths of a topic after it has got more partitions.
 *
 * @throws QuireError RECONFIGURATION_IN_PROGRESS, INVALID_FIELD, PRECONDITION_FAILED
 */
export function growthsAfter(
  topic: TopicInfo,
  to: number,
  { keepOrder, fences }: Pick<TopicChange, "keepOrder" | "fences">,
): readonly Growth[] | undefined {
  const { name, partitions: from, growths } = topic;
  const inProgress = growthInProgress(topic);
  if (inProgress !== undefined) {
    const message = `topic ${name} ${describeGrowth(inProgress)}; add further partitions afterwards`;
    throw new QuireError("RECONFIGURATION_IN_PROGRESS", message, { retryAfterMs: 100 });
  }
  if (keepOrder !== true) return growths;
  if (isInternalTopic(name)) throw invalid("partitions", `the internal topic ${name} cannot grow`);
  if (topic.isReadOnly) throw readOnlyTopic(name);
  if (to % from !== 0) throw notWholeFactor(topic, to);
  if (fences !== undefined && fences.length !== from)
    throw invalid(
      "fences",
      `${fences.length} fences are given; topic ${name} needs one for each of ${from} partitions`,
    );
  return [...(growths ?? []), { from, to, fences: fences ?? Array.from({ length: from }, () => null) }];
}

/** A recorded fence never rises, so that a repeated or late command does no harm. */
export const withFences = (growths: readonly Growth[], recorded: readonly RecordedFence[]): readonly Growth[] =>
  growths.map((growth) => {
    const fences = [...growth.fences];
    for (const { to, parent, offset } of recorded)
      if (to === growth.to) fences[parent] = Math.min(fences[parent] ?? offset, offset);
    return { ...growth, fences };
  });

function notWholeFactor({ name, partitions: current }: TopicInfo, partitions: number): QuireError {
  const lower = partitions - (partitions % current);
  const nearest = [lower, lower + current].filter((count) => count > current && count <= limits.partitionsPerTopic);
  const remedy =
    nearest.length === 0
      ? `no multiple is within the limit of ${limits.partitionsPerTopic}`
      : `use ${nearest.join(" or ")}`;
  const description =
    `topic ${name} has ${current} partitions, and keeps the order of its keys only if it grows by a whole factor, ` +
    `not to ${partitions}; ${remedy}`;
  return invalid("partitions", description, { partitions, current });
}

const invalid = (field: string, description: string, details: Record<string, number> = {}): QuireError =>
  new QuireError("INVALID_FIELD", description, { details, fields: [{ field, description }] });
