/**
 * The feature levels from which a metadata command has had its present effect. A replica that replays an old log must
 * give each command the effect that it had then, or its state would differ from that of the others.
 *
 * Only code that applies commands may ask, which `npm run check` enforces. All other code runs at `FEATURE_LEVEL_MIN`
 * or above.
 */
const LEVELS = {
  datedProducerNames: 4,
  newcomers: 6,
  topicCapitals: 7,
  formerFounders: 9,
  firstPartitions: 9,
  companionTopics: 10,
  amqpRules: 10,
  adoptedTopics: 10,
  formerAuthors: 11,
} as const;

/** Whether the command that is being applied was appended when the cluster had this change. */
export const wasAppendedWith = (
  sections: { readonly featureLevel: { readonly level: number } },
  change: keyof typeof LEVELS,
): boolean => sections.featureLevel.level >= LEVELS[change];
