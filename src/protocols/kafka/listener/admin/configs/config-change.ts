import { suggest } from "../../../../../base/text/suggest.ts";
import { refuse, shortened, shown } from "../refusal.ts";
import { listOf } from "./config-values.ts";
import { tieredAfter } from "./tiered-after.ts";
import { type ConfigChange, TOPIC_CONFIGS, type TopicConfig, type TopicState } from "./topic-configs.ts";

/** The numbers of the protocol. */
export const ConfigOperation = { set: 0, delete: 1, append: 2, subtract: 3 } as const;

export interface ConfigEdit {
  readonly name: string;
  readonly value: string | null;
  readonly configOperation: number;
}

const NAMES = TOPIC_CONFIGS.map(({ name }) => name);

/**
 * The change contains every edited setting, also one that seems to have its value already, because `present` comes from
 * a view that may be behind.
 *
 * @throws QuireError for the first invalid edit
 */
export function changeOf(edits: readonly ConfigEdit[], present: TopicState, defaults: TopicState): ConfigChange {
  const byName = checkedByName(edits);
  const texts = new Map<string, string>();
  let change: ConfigChange = {};
  for (const config of TOPIC_CONFIGS) {
    const edit = byName.get(config.name);
    if (edit === undefined) continue;
    const state = { ...present, ...change, settings: { ...present.settings, ...change.settings } };
    const text = textAfter(edit, config, { state, defaults });
    texts.set(config.name, text);
    const isReset = edit.configOperation === ConfigOperation.delete;
    const step = config.set({ name: config.name, text, isReset }, state);
    change = { ...change, ...step, ...(step.settings && { settings: { ...change.settings, ...step.settings } }) };
  }
  const tiered = tieredAfter(texts, present.settings.tiered);
  return tiered === undefined ? change : { ...change, settings: { ...change.settings, tiered } };
}

/** Returns the edits of the older AlterConfigs, which resets every configuration for which it has no value. */
export function replacingEdits(configs: readonly Omit<ConfigEdit, "configOperation">[]): ConfigEdit[] {
  const named = new Set(configs.map(({ name }) => name));
  const all = [...configs, ...NAMES.flatMap((name) => (named.has(name) ? [] : { name, value: null }))];
  return all.map((config) => ({
    ...config,
    configOperation: config.value === null ? ConfigOperation.delete : ConfigOperation.set,
  }));
}

/**
 * A line of the audit log stays short. It omits unknown configurations, whose values may be secrets that were meant for
 * a broker.
 */
export const auditedConfigs = (
  configs: readonly (Omit<ConfigEdit, "configOperation"> & Partial<ConfigEdit>)[],
): object[] =>
  configs
    .filter(({ name }) => NAMES.includes(name))
    .slice(0, NAMES.length)
    .map(({ name, value, configOperation = ConfigOperation.set }) => ({
      name,
      value: value && shortened(value),
      operation: Object.keys(ConfigOperation)[configOperation],
    }));

function checkedByName(edits: readonly ConfigEdit[]): ReadonlyMap<string, ConfigEdit> {
  const byName = new Map<string, ConfigEdit>();
  for (const edit of edits) {
    const { name } = edit;
    // As in Kafka, a configuration that the topic does not have is deleted already.
    if (!NAMES.includes(name) && edit.configOperation !== ConfigOperation.delete) {
      const similar = suggest(shortened(name), NAMES);
      refuse(
        "INVALID_CONFIG",
        `${shown(name)} is not a topic configuration; ${similar ? `did you mean ${similar}?` : "leave it out"}`,
        "INVALID_SETTING",
      );
    }
    if (byName.has(name))
      refuse("INVALID_REQUEST", `the request names ${shortened(name)} more than once; name it once`);
    byName.set(name, edit);
  }
  return byName;
}

function textAfter(
  { name, value, configOperation }: ConfigEdit,
  config: TopicConfig,
  { state, defaults }: Record<"state" | "defaults", TopicState>,
): string {
  if (configOperation === ConfigOperation.delete) return config.show(defaults);
  if (value === null) refuse("INVALID_CONFIG", `${name} has no value; give one, or leave it out`, "INVALID_SETTING");
  if (configOperation === ConfigOperation.set) return value.trim();
  if (configOperation !== ConfigOperation.append && configOperation !== ConfigOperation.subtract) {
    refuse(
      "INVALID_REQUEST",
      `the operation for ${name} is ${configOperation}; use 0 (set), 1 (delete), 2 (append) or 3 (subtract)`,
    );
  }
  if (config.type !== "list") refuse("INVALID_CONFIG", `${name} is not a list; set it instead`, "INVALID_SETTING");
  return editedList(config.show(state), { value, configOperation });
}

export function editedList(
  list: string,
  { value, configOperation }: { readonly value: string; readonly configOperation: number },
): string {
  const before = listOf(list);
  const items = listOf(value);
  return (
    configOperation === ConfigOperation.append
      ? [...new Set([...before, ...items])]
      : before.filter((item) => !items.includes(item))
  ).join(",");
}
