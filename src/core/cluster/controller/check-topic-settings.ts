import { QuireError } from "../../../base/errors.js";
import { features, supports } from "../../../base/feature-level.js";
import { requireFeature } from "../../../base/refusals.js";
import { CLEANUPS, usesCompaction } from "../../../base/topics/cleanup.js";
import { checkKafkaConfigs } from "../../../base/topics/kafka-configs.js";
import { describeBounds, isWithin, topicBounds } from "../../../base/topics/number-bounds.js";
import { turnsTieringOn, withoutTiering } from "../../../base/topics/tiering.js";
import { TIMESTAMP_TYPES, usesAppendTime } from "../../../base/topics/timestamp-type.js";
import type { TopicSettings } from "../view.js";

const STORED_FROM_LEVEL: Readonly<Record<string, number>> = {
  cleanup: features.compaction.level,
  timestampType: features.appendTime.level,
  kafkaConfigs: features.kafkaConfigs.level,
};

/** @throws QuireError INVALID_SETTING for an invalid value or an unknown setting */
export function checkTopicSettings(settings: Partial<TopicSettings>): void {
  const { tiered = false, timestampType = "create", kafkaConfigs = {}, ...others } = settings;
  checkKafkaConfigs(kafkaConfigs);
  if (!TIMESTAMP_TYPES.includes(timestampType))
    throw invalid("timestampType", `is ${JSON.stringify(timestampType)}; it must be "create" or "append"`);
  if (typeof tiered !== "boolean") throw invalid("tiered", `is ${JSON.stringify(tiered)}; it must be true or false`);
  for (const [name, value] of Object.entries(others)) {
    if (value === undefined) continue;
    if (name === "flush") {
      if (value !== "batch" && value !== "interval")
        throw invalid(name, `is ${JSON.stringify(value)}; it must be "batch" or "interval"`);
    } else if (name === "cleanup") {
      if (!CLEANUPS.some((cleanup) => cleanup === value))
        throw invalid(name, `is ${JSON.stringify(value)}; it must be "delete", "compact" or "compact-delete"`);
    } else if (Object.hasOwn(topicBounds, name)) {
      const bounds = topicBounds[name as keyof typeof topicBounds];
      if (typeof value !== "number" || !isWithin(value, bounds))
        throw invalid(name, `is ${String(value)}; it must be a whole number, ${describeBounds(bounds)}`);
    } else {
      throw invalid(name, "is not a topic setting");
    }
  }
}

/**
 * Returns the settings as a metadata command contains them. Undefined values are left out, because they would overwrite
 * defaults or present settings. Below the feature level of compaction, commands have the format that brokers of earlier
 * releases know.
 *
 * @throws QuireError FEATURE_LEVEL_UNSUPPORTED
 */
export function settingsAtLevel(settings: Partial<TopicSettings>, featureLevel: number): Partial<TopicSettings> {
  if (usesCompaction(settings)) requireFeature(featureLevel, features.compaction);
  if (settings.recordBytesMax !== undefined) requireFeature(featureLevel, features.largeRecords);
  if (turnsTieringOn(settings)) requireFeature(featureLevel, features.tiers);
  if (usesAppendTime(settings)) requireFeature(featureLevel, features.appendTime);
  const known = !supports(featureLevel, features.tiers) ? withoutTiering(settings) : settings;
  return Object.fromEntries(
    Object.entries(known).filter(
      ([name, value]) => value !== undefined && featureLevel >= (STORED_FROM_LEVEL[name] ?? 0),
    ),
  );
}

/**
 * Decides `tiered` for a change of settings. It stays absent until it is turned on, because its presence tells brokers
 * that the store may hold objects of the topic.
 *
 * @throws QuireError INVALID_SETTING if tiering is turned on without a store
 */
export function resolveTiering(
  change: Partial<TopicSettings>,
  present: Partial<TopicSettings>,
  hasStore: boolean,
): Partial<TopicSettings> {
  const { tiered: _, ...others } = change;
  if (!turnsTieringOn(change)) return present.tiered === undefined ? others : change;
  if (hasStore || present.tiered === true) return { ...change, tiered: true };
  throw invalid(
    "tiered",
    "needs an object store, and the controller has none; " +
      "set tiering.store on all brokers, or try it with: quire dev --tiered",
  );
}

const invalid = (name: string, why: string): QuireError =>
  new QuireError("INVALID_SETTING", `settings.${name} ${why}`, {
    details: { setting: name },
    fields: [{ field: `settings.${name}`, description: why }],
  });
