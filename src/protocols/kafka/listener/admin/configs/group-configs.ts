/** The configurations of the resource type GROUP. Only share groups have any. */

import { maySee } from "../../../../../base/call-context.ts";
import { checkQueueGroupName } from "../../../../../base/names.ts";
import { SHARE_CONFIGS } from "../../../../../base/queues/share-configs.ts";
import { SHARE_DEFAULTS, type ShareSettings } from "../../../../../base/queues/share-settings.ts";
import type { TopicInfo } from "../../../../../core/cluster/view.ts";
import { audited } from "../../../../../server/routing/audited.ts";
import { changeShareSettings, newestShareSettings } from "../../../../../server/routing/queues/share-settings.ts";
import type { Routing } from "../../../../../server/routing/routing.ts";
import type { KafkaCall } from "../../server/api.ts";
import { needJobs, queueGroupsOf } from "../../share-groups/share-group.ts";
import { needToAlter } from "../finer-rights.ts";
import { refuse, shortened, shown } from "../refusal.ts";
import { type ConfigEdit, ConfigOperation } from "./config-change.ts";
import type { ConfigEntry } from "./config-entries.ts";
import { ConfigType } from "./topic-configs.ts";

/** The numbers of the protocol. */
const Source = { default: 5, group: 8 } as const;

export function groupEntries({ queues }: Routing, group: string): ConfigEntry[] {
  const chosen = queues.view.shareSettings(group);
  return SHARE_CONFIGS.map(({ name, setting, allowed }) => {
    const inherited = { name, value: String(SHARE_DEFAULTS[setting]), source: Source.default };
    const own = setting in chosen ? [{ name, value: String(chosen[setting]), source: Source.group }] : [];
    const { value, source } = own[0] ?? inherited;
    const configType = typeof SHARE_DEFAULTS[setting] === "number" ? ConfigType.int : ConfigType.string;
    return {
      name,
      value,
      readOnly: false,
      configSource: source,
      configType,
      synonyms: [...own, inherited],
      documentation: `Use ${allowed}.`,
    };
  });
}

type GroupEdit = Omit<ConfigEdit, "configOperation"> & Partial<ConfigEdit>;

interface GroupAlteration {
  readonly name: string;
  readonly configs: readonly GroupEdit[];
  /** Whether the configurations that are left out return to their defaults. */
  readonly replacesAll: boolean;
  readonly validateOnly: boolean;
}

export async function alterGroupConfigs(
  routing: Routing,
  { name, configs, replacesAll, validateOnly }: GroupAlteration,
  call: KafkaCall,
): Promise<void> {
  const changing = await needToAlter(call, "alter-configs", { resource: "group", name });
  checkQueueGroupName(name);
  const edited = Object.fromEntries(configs.map(changeOf));
  if (validateOnly) return;
  await audited(call, { group: shortened(name), settings: edited }, async () => {
    await newestShareSettings(routing, name, changing);
    const cleared = replacesAll
      ? Object.keys(routing.queues.view.shareSettings(name)).map((setting) => [setting, null])
      : [];
    const change = { ...Object.fromEntries(cleared), ...edited };
    const isHiddenUse = ({ name: topic }: TopicInfo): boolean =>
      routing.queues.view.groupsOf(topic).some((group) => group.name === name && group.amqp === undefined) &&
      !maySee(call, "topic", topic);
    // This limit changes the queue groups, so it needs the permissions of ConfigureQueue.
    if ("deliveriesMax" in change && routing.view.topics().some(isHiddenUse))
      refuse(
        "TOPIC_AUTHORIZATION_FAILED",
        "the group reads topics that the user may not describe; an administrator can add a rule or an ACL",
        "PERMISSION_DENIED",
      );
    if ("deliveriesMax" in change)
      for (const group of queueGroupsOf(routing, name)) await needJobs(call, "describe", group);
    await changeShareSettings(routing, name, change, changing);
  });
}

function changeOf({
  name,
  value,
  configOperation = ConfigOperation.set,
}: GroupEdit): [keyof ShareSettings, string | number | null] {
  const { setting, allowed, parse } =
    SHARE_CONFIGS.find((config) => config.name === name) ??
    refuse(
      "INVALID_CONFIG",
      `groups have no configuration ${shown(name)}; use ${SHARE_CONFIGS.map((config) => config.name).join(", ")}`,
    );
  if (configOperation === ConfigOperation.delete) return [setting, null];
  if (configOperation !== ConfigOperation.set) refuse("INVALID_CONFIG", `${name} is not a list; set or delete it`);
  return [
    setting,
    parse(value?.trim() ?? "") ?? refuse("INVALID_CONFIG", `${name} is ${shown(value ?? "")}; use ${allowed}`),
  ];
}
