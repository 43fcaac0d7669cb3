import { checkQueueGroupName } from "../../../base/names.ts";
import { SHARE_CONFIGS } from "../../../base/queues/share-configs.ts";
import { shown } from "../../../base/shown.ts";
import { differencesOf, record, table, text, type ValueOf } from "../format/shapes.ts";
import { type Action, type Cluster, may, refuseSetting, type Section } from "./section.ts";

const shape = record(
  {
    name: text("The id of the group."),
    configs: table(
      "Its configurations by Kafka's names, such as share.auto.offset.reset. They are replaced as a whole.",
      text("The value."),
    ),
  },
  {},
);
type Entry = ValueOf<typeof shape>;

export const shareGroups: Section<Entry> = {
  key: "shareGroups",
  description: "The configurations of Kafka share groups.",
  shape,
  toSeeAll: [may("describe", "group", "*")],
  label: ({ name }) => `share group ${name}`,
  check(entry) {
    checkQueueGroupName(entry.name);
    if (Object.keys(normalized(entry).configs).length === 0)
      refuseSetting("configs", "is empty; name a configuration, or remove the group from the file");
  },
  async list({ quire }) {
    const groups = await (await quire.backupCalls()).shareConfigs();
    return groups.map(({ group, configs }) => ({
      name: group,
      configs: Object.fromEntries(configs.map(({ name, value }) => [name, value])),
    }));
  },
  compare: ({ wanted, found }) => differencesOf(shape, { wanted: normalized(wanted), found }),
  set: ({ wanted, found }, cluster) => write(wanted, cluster, { replace: found !== undefined }),
  remove: ({ name }, cluster) => write({ name, configs: {} }, cluster, { replace: true }),
};

function write(
  { name: group, configs: given }: Entry,
  cluster: Cluster,
  { replace }: { readonly replace: boolean },
): Action {
  const configs = Object.entries(given).map(([name, value]) => ({ name, value }));
  return {
    needs: [may("alter", "group", group)],
    run: async () => (await cluster.quire.backupCalls()).restoreShareConfigs({ group, configs, replace }),
  };
}

/** Returns the values as the cluster reports them. @throws QuireError INVALID_SETTING */
function normalized(entry: Entry): Entry {
  const configs = Object.entries(entry.configs).map(([name, value]) => {
    const { parse, allowed } =
      SHARE_CONFIGS.find((config) => config.name === name) ??
      refuseSetting(
        "configs",
        `has the unknown name ${shown(name)}; use ${SHARE_CONFIGS.map((config) => config.name).join(", ")}`,
      );
    return [name, String(parse(value) ?? refuseSetting("configs", `has ${shown(value)} for ${name}; use ${allowed}`))];
  });
  return { ...entry, configs: Object.fromEntries(configs) };
}
