import { shown } from "../../../../base/shown.ts";
import { onVhost } from "../../model/amqp-permissions.ts";
import { textsOf } from "../../model/definitions-file.ts";
import type { VhostDetails } from "../../model/topology.ts";
import { limitsOfUser } from "../../model/user-limits.ts";
import { checkDetails, detailsIn, detailsOfLimits, hasDetails } from "../../model/vhost-details.ts";
import { withoutUser } from "./access-steps.ts";
import { setUserLimits } from "./change-users.ts";
import { type Decision, EXISTS, type Importing, type Step, skipped } from "./import-step.ts";
import { checkVhost } from "./topology-steps.ts";

/** Every export has this description for `/`. */
const DEFAULT_DESCRIPTION = "Default virtual host";

export function detailSteps(importing: Importing): Step[] {
  const { file, routing } = importing;
  const ofVhost = (kind: string, name: string, details: VhostDetails): Step[] =>
    hasDetails(details)
      ? [{ kind, vhost: "", name, decide: () => decideDetails(importing, name, detailsIn(details)) }]
      : [];
  return [
    ...file.vhosts.flatMap((entry) => {
      const { description, tags } = textsOf(entry);
      return ofVhost("vhost description", entry.name, {
        description: description === DEFAULT_DESCRIPTION ? "" : description,
        tags,
      });
    }),
    ...file.parameters.flatMap(({ component, vhost, value }) =>
      component === "vhost-limits" ? ofVhost("vhost limits", vhost, detailsOfLimits(value)) : [],
    ),
    ...file.users.flatMap(({ name, limits: given }) => {
      const limits = Object.fromEntries(Object.entries(given).filter(([, limit]) => limit >= 0));
      const decide = (): Decision =>
        withoutUser(importing, name) ??
        decideAddition({ present: limitsOfUser(routing.view.access.user(name)), wanted: limits }, () =>
          setUserLimits(importing, name, limits),
        );
      return Object.keys(limits).length === 0 ? [] : [{ kind: "user limits", vhost: "", name, decide }];
    }),
  ];
}

function decideDetails(importing: Importing, vhost: string, wanted: VhostDetails): Decision {
  const { routing, call } = importing;
  const { topology } = routing.amqp;
  checkVhost(importing, { vhost });
  checkDetails(wanted);
  const decision = decideAddition({ present: topology.vhostDetails(vhost), wanted }, () =>
    topology.changeVhost(vhost, wanted, { call, connection: undefined }),
  );
  if (decision.create === undefined || (wanted.description ?? wanted.tags) === undefined) return decision;
  // A text must not fail an import whose user may only create virtual hosts.
  const mayAlter = call.permissions?.allows(onVhost("alter", vhost)) ?? true;
  return mayAlter ? decision : skipped("it needs alter on the virtual host");
}

function decideAddition(
  { present, wanted }: Record<"present" | "wanted", object>,
  create: () => Promise<unknown>,
): Decision {
  const has = new Map(Object.entries(present));
  const [other] = Object.entries(wanted).find(([field, value]) => (has.get(field) ?? value) !== value) ?? [];
  if (other !== undefined)
    return { outcome: "conflict", reason: `its ${other} is ${shown(has.get(other))} in the cluster` };
  return Object.keys(wanted).every((field) => has.has(field)) ? EXISTS : { outcome: "created", reason: "", create };
}
