import { features, NEWEST_FEATURE_LEVEL, OLDEST_FEATURE_LEVEL } from "../../../../base/feature-level.js";
import type { ApiVersionsResponse } from "../../protocol/generated/api-versions.js";

/**
 * Kafka's features whose level 1 means that a kind of group is served, with the feature level it needs.
 * `transaction.version` is absent, because its level 2 would make producers use KIP-890 part 2. `metadata.version` is
 * absent, because it names a release of Kafka.
 */
const GROUP_FEATURES = { "group.version": features.kafka.level, "share.version": features.shareGroups.level };

/**
 * Returns the features of ApiVersions. Only the feature level changes, and it only rises, so it is also their epoch.
 */
export function featuresOf(featureLevel: number): ApiVersionsResponse {
  const features = [
    {
      name: "quire.feature.level",
      minVersion: OLDEST_FEATURE_LEVEL,
      maxVersion: NEWEST_FEATURE_LEVEL,
      level: featureLevel,
    },
    ...Object.entries(GROUP_FEATURES).flatMap(([name, needed]) =>
      featureLevel >= needed ? { name, minVersion: 1, maxVersion: 1, level: 1 } : [],
    ),
  ];
  return {
    supportedFeatures: features,
    finalizedFeaturesEpoch: featureLevel,
    finalizedFeatures: features.map(({ name, level }) => ({ name, minVersionLevel: level, maxVersionLevel: level })),
  };
}
