import { queueSettingRows } from "../../base/queues/queue-setting-rows.ts";
import type { QueueSettings } from "../../base/queues/queue-settings.ts";
import type { ConfigureQueueRequest } from "../../wire/generated/messages.ts";

const SETTING_NAMES: readonly string[] = [...queueSettingRows.map(({ name }) => name), "paused", "filter"];

/** Returns the settings that a request names, without checking them. */
export const settingsIn = (message: ConfigureQueueRequest["settings"]): Partial<QueueSettings> =>
  Object.fromEntries(
    Object.entries(message ?? {}).filter(([name, value]) => SETTING_NAMES.includes(name) && value != null),
  );
