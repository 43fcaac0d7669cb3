/** The choice of an import from Mosquitto to drop denied messages, as a kind of state. */

import { InvariantError } from "../../../base/assert.ts";
import { QuireError } from "../../../base/errors.ts";
import type { Quire } from "../../../client/index.ts";
import { choice, record, type ValueOf } from "../../../tools/cluster-file/format/shapes.ts";
import { may, type Section } from "../../../tools/cluster-file/sections/section.ts";
import type { StateKind } from "../../../tools/state-kinds/state-kind.ts";

export const DROPPING = "the choice to drop denied MQTT messages";

/** False for a user who may not describe the cluster. The copy names the users and mappings that it cannot list. */
export const isKnownToDrop = (quire: Quire): Promise<boolean> =>
  quire
    .mqtt()
    .dropsDenied()
    .catch((thrown: unknown) => {
      if (thrown instanceof QuireError && thrown.reason === "PERMISSION_DENIED") return false;
      throw thrown;
    });

const shape = record(
  { deniedPublish: choice("What brokers with mqtt.deniedPublish: auto do with denied messages.", ["drop"]) },
  {},
);

const mqttDefaults: Section<ValueOf<typeof shape>> = {
  key: "mqttDefaults",
  description: "The choices that quire mqtt import makes for the cluster. They are never pruned.",
  shape,
  toSeeAll: [may("describe", "cluster")],
  isRare: true,
  label: () => "dropping of denied MQTT messages",
  check() {},
  list: async ({ quire }) => ((await quire.mqtt().dropsDenied()) ? [{ deniedPublish: "drop" }] : []),
  isInternal: () => true,
  hasOwnSettings: () => true,
  set: (_, { quire }) => ({ needs: [may("alter", "cluster")], run: () => quire.mqtt().dropDenied() }),
  remove: () => {
    throw new InvariantError("an internal object is never pruned");
  },
};

export const droppingKind: StateKind = {
  name: "choices of an MQTT import",
  title: "the choice to [drop denied MQTT messages](mqtt.md#denied-messages)",
  storedIn: { fields: ["mqtt"] },
  backup: { copied: "unless you use `--topic`" },
  mirror: {
    omitted: "",
    find: async ({ source, target }) =>
      (await isKnownToDrop(source)) && !(await isKnownToDrop(target)) ? [DROPPING] : [],
  },
  definition: { copied: "", file: { position: 61, sections: [mqttDefaults] } },
};
