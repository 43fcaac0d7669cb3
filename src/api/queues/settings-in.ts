import { QUEUE_NUMBERS, type QueueSettings } from "../../base/queues/queue-settings.js";
import type { ConfigureQueueRequest } from "../../wire/generated/messages.js";

const SETTING_NAMES = [
  ...Object.keys(QUEUE_NUMBERS),
  "orderByKey",
  "holdKeys",
  "deadLetterTopic",
  "discardExpired",
  "strict",
  "paused",
  "filter",
];

/** Returns the settings that a request names, without checking them. */
export const settingsIn = (message: ConfigureQueueRequest["settings"]): Partial<QueueSettings> =>
  Object.fromEntries(
    Object.entries(message ?? {}).filter(([name, value]) => SETTING_NAMES.includes(name) && value != null),
  );
