const HOUR_MS = 3_600_000;

/**
 * Returns the settings for an ordinary topic that gets the records of a topic. The topic of a served queue keeps
 * records only for seconds, and relies on its queue group to protect the unfinished ones. A copy may lack that group,
 * so it gets the default retention instead.
 */
export function settingsForCopy<
  Settings extends { readonly retentionMs?: number; readonly segmentAgeMs?: number },
>(topic: {
  readonly settings: Settings;
  readonly amqpQueue?: unknown;
}): Omit<Settings, "retentionMs" | "segmentAgeMs"> {
  const { retentionMs, segmentAgeMs: _, ...others } = topic.settings;
  return topic.amqpQueue !== undefined && (retentionMs || HOUR_MS) < HOUR_MS ? others : topic.settings;
}
