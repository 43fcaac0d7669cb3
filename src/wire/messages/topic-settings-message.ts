/**
 * Converts the settings of a topic to `TopicSettings` of admin.proto, and back. Kafka's configurations are not
 * included.
 */
import { snakeCase } from "../../base/settings/setting-row.ts";
import { type SomeSettings, type TopicSettingRow, topicSettingRows } from "../../base/topics/topic-settings.ts";
import type { TopicSettingsMessage } from "../generated/messages.ts";

type Named = TopicSettingRow & { readonly name: string };

const fieldOf = ({ name, field = name }: Named): string => field;

/** The path of a setting in an update mask. */
export const settingPath = (row: Named): string => `settings.${snakeCase(fieldOf(row))}`;

export const settingPaths = (settings: SomeSettings): string[] =>
  topicSettingRows.filter(({ name }) => settings[name] !== undefined).map(settingPath);

/** Returns the field of a message as it is. A choice is a number, and 0 if it is absent. */
export const rawSetting = (message: Partial<TopicSettingsMessage> | null, row: Named): unknown =>
  Reflect.get(message ?? {}, fieldOf(row)) ?? (row.kind === "choice" ? 0 : undefined);

export const settingsMessage = (settings: SomeSettings): Partial<TopicSettingsMessage> =>
  Object.fromEntries(
    topicSettingRows.flatMap((row) => {
      const value = settings[row.name];
      if (row.kind === "choice") return [[fieldOf(row), row.choices.indexOf(value as string) + 1]];
      return value === undefined ? [] : [[fieldOf(row), value]];
    }),
  );

/** Leaves out absent settings, and choices that this release does not know. `flush` is always present. */
export function settingsFrom<Settings extends SomeSettings>(message: Partial<TopicSettingsMessage> | null): Settings {
  const entries = topicSettingRows.flatMap((row) => {
    const raw = rawSetting(message, row);
    const value = row.kind === "choice" ? row.choices[Number(raw) - 1] : raw;
    return value === undefined ? [] : [[row.name, value]];
  });
  const settings = Object.fromEntries(entries);
  return { ...settings, flush: settings.flush ?? "batch" };
}
