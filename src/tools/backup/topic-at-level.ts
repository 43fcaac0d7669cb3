import { features, supports } from "../../base/feature-level.ts";
import { namedThings } from "../../base/text/named-things.ts";
import { detailsFilesOf } from "./manifest.ts";
import type { TopicPoint } from "./restore-point.ts";
import { ownerTitle } from "./saved-title.ts";

/** Leaves out the state that an older cluster cannot store, and without which no record or job is lost. */
export function topicAtLevel(topic: TopicPoint, featureLevel: number): TopicPoint {
  if (supports(featureLevel, features.exactCopies)) return topic;
  const { growths: _, ...others } = topic;
  return {
    ...others,
    kafkaConfigs: !supports(featureLevel, features.kafkaConfigs) ? undefined : topic.kafkaConfigs,
    partitions: topic.partitions.map(({ details = [], ...rest }) => ({
      ...rest,
      details: details.filter(({ hasPostponements }) => !hasPostponements),
    })),
  };
}

export function levelWarnings(topics: readonly TopicPoint[], featureLevel: number): string[] {
  const lacking = (level: number, state: string, has: (topic: TopicPoint) => boolean): string[] => {
    const names = featureLevel < level ? topics.filter(has).map((topic) => ownerTitle(topic) ?? topic.name) : [];
    return namedThings(names, "topic", `${state} in`).map(
      (text) => `${text} need feature level ${level}, and are left out; run quire cluster upgrade first`,
    );
  };
  const hasMetadata = ({ partitions }: TopicPoint): boolean =>
    partitions.some(({ kafkaGroups = [] }) => kafkaGroups.some(({ metadata }) => metadata));
  return [
    ...lacking(features.exactCopies.level, "the due times and attempts of postponed jobs", (topic) =>
      detailsFilesOf(topic).some((file) => file.hasPostponements),
    ),
    ...lacking(features.growth.level, "the fences that keep the order of keys", ({ growths }) => growths !== undefined),
    ...lacking(features.exactCopies.level, "the metadata of Kafka offsets", hasMetadata),
    ...lacking(
      features.kafkaConfigs.level,
      "the texts of Kafka configurations",
      ({ kafkaConfigs }) => kafkaConfigs !== undefined,
    ),
  ];
}
