import { QuireError } from "../../../base/errors.ts";
import { eitherOf, isNumeric } from "../../../base/settings/setting-row.ts";
import { checkKafkaConfigs } from "../../../base/topics/kafka-configs.ts";
import { describeBounds, isWithin } from "../../../base/topics/number-bounds.ts";
import { turnsTieringOn } from "../../../base/topics/tiering.ts";
import { type TopicSettingRow, topicSettingRows } from "../../../base/topics/topic-settings.ts";
import type { TopicSettings } from "../view.ts";

const ROWS = new Map<string, TopicSettingRow>(topicSettingRows.map((row) => [row.name, row]));

/** @throws QuireError INVALID_SETTING for an invalid value or an unknown setting */
export function checkTopicSettings({ kafkaConfigs = {}, ...settings }: Partial<TopicSettings>): void {
  checkKafkaConfigs(kafkaConfigs);
  for (const [name, value] of Object.entries(settings)) {
    if (value === undefined) continue;
    const row = ROWS.get(name);
    if (row === undefined) throw invalid(name, "is not a topic setting");
    if (row.kind === "choice" && !row.choices.includes(value as string))
      throw invalid(name, `is ${JSON.stringify(value)}; it must be ${eitherOf(row.choices)}`);
    if (row.kind === "boolean" && typeof value !== "boolean")
      throw invalid(name, `is ${JSON.stringify(value)}; it must be true or false`);
    if (isNumeric(row) && (typeof value !== "number" || !isWithin(value, row.bounds)))
      throw invalid(name, `is ${String(value)}; it must be a whole number, ${describeBounds(row.bounds)}`);
  }
}

/** Leaves out undefined values, which would overwrite defaults or present settings. */
export const givenSettings = (settings: Partial<TopicSettings>): Partial<TopicSettings> =>
  Object.fromEntries(Object.entries(settings).filter(([, value]) => value !== undefined));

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
