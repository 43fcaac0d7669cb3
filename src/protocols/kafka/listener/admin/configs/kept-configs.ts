/**
 * Lets configurations read back as they were set. A topic keeps the given texts beside its settings, which alone have
 * an effect. A text is shown only while the settings are still those that it asks for, so a change through Quire's own
 * API shows without that API knowing Kafka's names.
 */

import { QuireError } from "../../../../../base/errors.ts";
import { type ConfigEdit, ConfigOperation, changeOf, editedList } from "./config-change.ts";
import type { Given } from "./config-values.ts";
import { type ConfigChange, TIER_CONFIGS, TOPIC_CONFIGS, type TopicConfig, type TopicState } from "./topic-configs.ts";

/**
 * Only lists of throttled replicas are longer. They have no effect, and a refusal would fail the reassignment that sets
 * them.
 */
const KEPT_LENGTH_MAX = 512;

/** The smaller of these is the topic's `segmentAgeMs`, so an edit of one needs the value of the other. */
const SEGMENT_AGES = ["segment.ms", "max.compaction.lag.ms"];

/**
 * Whether the change for an edit repeats present values, and would therefore undo a simultaneous edit of another
 * configuration or list item.
 */
export const dependsOnPresent = ({ name, configOperation }: ConfigEdit): boolean =>
  configOperation === ConfigOperation.append ||
  configOperation === ConfigOperation.subtract ||
  SEGMENT_AGES.includes(name) ||
  TIER_CONFIGS.some((config) => config.name === name);

interface Kept extends Given {
  readonly config: TopicConfig;
}

interface DescribedConfig {
  readonly config: TopicConfig;
  readonly value: string;
  /** Whether a Kafka client has set it, or Quire's API has chosen another value than the default. */
  readonly isOwn: boolean;
}

export function describedConfigs(topic: TopicState, defaults: TopicState): DescribedConfig[] {
  const kept = TOPIC_CONFIGS.flatMap((config) => keptOf(config, topic));
  const asked = stateWith(kept, topic);
  const held = kept.filter(
    (given) => given.config.holds?.(given, topic) ?? given.config.show(asked) === given.config.show(topic),
  );
  const implied = stateWith(held, defaults);
  return TOPIC_CONFIGS.map((config) => {
    const given = kept.find(({ name }) => name === config.name);
    const value = config.show(topic);
    const byDefault = config.show(defaults);
    if (given !== undefined) return { config, value: held.includes(given) ? given.text : value, isOwn: true };
    // An operator would try to delete a value that only follows from another configuration.
    const isOwn = value !== byDefault && value !== config.show(implied);
    return { config, value: isOwn ? value : byDefault, isOwn };
  });
}

/** Ignores an invalid text, which a gRPC client can store. */
function keptOf(config: TopicConfig, topic: TopicState): Kept[] {
  const text = topic.settings.kafkaConfigs?.[config.name];
  if (text == null) return [];
  const kept = { config, name: config.name, text };
  try {
    config.set(kept, topic);
    return [kept];
  } catch (thrown) {
    if (thrown instanceof QuireError) return [];
    throw thrown;
  }
}

/** Leaves `tiered` as it is, because only the switches decide it. */
function stateWith(kept: readonly Kept[], start: TopicState): TopicState {
  let state = start;
  for (const given of kept) {
    const change = given.config.set(given, state);
    const { tiered: _, ...settings } = change.settings ?? {};
    state = { ...state, ...change, settings: { ...state.settings, ...settings } };
  }
  return state;
}

/** Like `changeOf`, and keeps the given texts. @throws QuireError for the first invalid edit */
export function keepingChangeOf(
  edits: readonly ConfigEdit[],
  { topic, defaults }: Record<"topic" | "defaults", TopicState>,
): ConfigChange {
  const values = new Map(describedConfigs(topic, defaults).map(({ config, value }) => [config.name, value]));
  const unedited = SEGMENT_AGES.filter((name) => !edits.some((edit) => edit.name === name));
  const repeated =
    unedited.length === 1
      ? unedited.map((name) => ({ name, value: values.get(name) ?? null, configOperation: ConfigOperation.set }))
      : [];
  const change = changeOf([...edits, ...repeated], topic, defaults);
  const texts = edits.flatMap((edit) => {
    const before = values.get(edit.name);
    if (before === undefined) return [];
    const text = keptText(edit, before);
    return text === (topic.settings.kafkaConfigs?.[edit.name] ?? null) ? [] : [[edit.name, text] as const];
  });
  return texts.length === 0
    ? change
    : { ...change, settings: { ...change.settings, kafkaConfigs: Object.fromEntries(texts) } };
}

function keptText({ value, configOperation }: ConfigEdit, before: string): string | null {
  if (value === null || configOperation === ConfigOperation.delete) return null;
  const text = configOperation === ConfigOperation.set ? value.trim() : editedList(before, { value, configOperation });
  return text.length <= KEPT_LENGTH_MAX ? text : null;
}
