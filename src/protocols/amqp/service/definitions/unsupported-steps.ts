/** The parts of definitions for which Quire has no equivalent. */
import { type Importing, type Step, skipped } from "./import-step.ts";

const FEDERATION = "Quire has no federation; quire mirror copies topics between clusters";

const NO_LIMITS =
  "the request names no limit; if the definitions have limits of virtual hosts or users, upgrade the client and repeat the import";

const COMPONENTS: ReadonlyMap<string, readonly [kind: string, reason: string]> = new Map([
  [
    "shovel",
    ["shovel", "Quire has no shovels; a shovel that runs on RabbitMQ can use Quire as its source or destination"],
  ],
  ["federation-upstream", ["federation upstream", FEDERATION]],
  ["federation-upstream-set", ["federation upstream set", FEDERATION]],
  [
    "operator_policy",
    [
      "operator policy",
      "Quire has no operator policies, so its limits do not apply; add them to the ordinary policies",
    ],
  ],
]);

/** Every export has these, and they configure nothing. */
const BOOKKEEPING = ["internal_cluster_id", "cluster_name", "cluster_tags", "imported_definition_hash"];

export const unsupportedSteps = ({ file }: Importing): Step[] => [
  ...file.parameters.flatMap(({ vhost, name, component, value }) => {
    if (component === "vhost-limits")
      return Object.keys(value).length > 0 ? [] : step("vhost limits", "", vhost, NO_LIMITS);
    const [kind, reason] = COMPONENTS.get(component) ?? [`parameter ${component}`, "Quire has no plugins"];
    return step(kind, vhost, name, reason);
  }),
  ...file.global_parameters.flatMap(({ name }) =>
    BOOKKEEPING.includes(name) ? [] : step("global parameter", "", name, "Quire has no global parameters"),
  ),
];

const step = (kind: string, vhost: string, name: string, reason: string): Step => ({
  kind,
  vhost,
  name,
  decide: () => skipped(reason),
});
