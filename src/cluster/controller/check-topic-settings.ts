import { QuireError } from "../../base/errors.js";
import { LARGE_RECORDS_LEVEL, OPERATIONS_LEVEL } from "../../base/feature-level.js";
import { compactionNotEnabled, largeRecordsNotEnabled } from "../../base/refusals.js";
import { CLEANUPS, usesCompaction } from "../../base/topics/cleanup.js";
import { describeBounds, isWithin, topicBounds } from "../../base/topics/number-bounds.js";
import type { TopicSettings } from "../view.js";

/** @throws QuireError INVALID_SETTING for an invalid value or an unknown setting */
export function checkTopicSettings(settings: Partial<TopicSettings>): void {
  for (const [name, value] of Object.entries(settings)) {
    if (value === undefined) continue;
    if (name === "flush") {
      if (value !== "batch" && value !== "interval") throw invalid(name, `is ${JSON.stringify(value)}; it must be "batch" or "interval"`);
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
 * Returns the settings as a metadata command contains them. Undefined values are left out, because they would overwrite defaults or present settings. Below
 * the feature level of compaction, commands have the format that brokers of earlier releases know.
 *
 * @throws QuireError FEATURE_LEVEL_UNSUPPORTED
 */
export function settingsAtLevel(settings: Partial<TopicSettings>, featureLevel: number): Partial<TopicSettings> {
  const hasCleanup = featureLevel >= OPERATIONS_LEVEL;
  if (!hasCleanup && usesCompaction(settings)) throw compactionNotEnabled(featureLevel);
  if (featureLevel < LARGE_RECORDS_LEVEL && settings.recordBytesMax !== undefined) throw largeRecordsNotEnabled(featureLevel);
  return Object.fromEntries(Object.entries(settings).filter(([name, value]) => value !== undefined && (hasCleanup || name !== "cleanup")));
}

const invalid = (name: string, why: string): QuireError =>
  new QuireError("INVALID_SETTING", `settings.${name} ${why}`, { details: { setting: name }, fields: [{ field: `settings.${name}`, description: why }] });
