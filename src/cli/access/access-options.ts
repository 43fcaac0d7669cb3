/** The arguments and options that the commands for users, tokens, rules and quotas share. */
import type { InferredOptionTypes } from "yargs";
import { AMQP_RESOURCES, OPERATIONS } from "../../base/access/access.ts";
import { QuireError } from "../../base/errors.ts";
import { accessLimits } from "../../base/limits.ts";
import type { AccessRule, Quota } from "../../client/index.ts";
import { durationWithin } from "../options/job-options.ts";

export const userArgument = { user: { type: "string", demandOption: true, describe: "Name of the user" } } as const;

export const lifetimeMsOf = (text: string | undefined): number | undefined =>
  durationWithin("lifetime", text, { min: 1_000, max: accessLimits.tokenLifetimeMs });

const WHO = "The name of a user, role:NAME for a role, or '*' for all users. Also subject:DN or host:IP/user:NAME";
const ALL_OPERATIONS = [...OPERATIONS, "all"] as const;

export const whoArgument = { type: "string", describe: WHO } as const;

export const ruleArguments = {
  who: { ...whoArgument, demandOption: true },
  operations: {
    type: "string",
    demandOption: true,
    describe: `One or more of ${ALL_OPERATIONS.join(", ")}, separated by commas`,
  },
} as const;

const names = (describe: string) => ({ type: "string", array: true, requiresArg: true, describe }) as const;

export const resourceOptions = {
  topic: names("On this topic. A final * matches any rest of a name. Can be given several times, like the next six"),
  group: names("On this consumer group or queue group"),
  producer: names("On this producer name"),
  vhost: names("On this virtual host of AMQP. Here and in VHOST below, write its colons as %3A, and % as %25"),
  exchange: names("On this AMQP exchange, as VHOST:NAME, such as /:events"),
  queue: names("On this AMQP queue, as VHOST:NAME, such as /:orders"),
  mqtt: names("On the MQTT topics that match this filter. %u stands for the user, and %c for the client id"),
  cluster: { type: "boolean", default: false, describe: "On the cluster itself, with its users, rules and quotas" },
} as const;

export const principalOf = (who: string): string => (/^(user|role|host|subject):/.test(who) ? who : `user:${who}`);

/** Returns a rule for each operation and resource. @throws QuireError INVALID_FIELD */
export function rulesOf(
  args: InferredOptionTypes<typeof ruleArguments & typeof resourceOptions>,
  deny: boolean,
): AccessRule[] {
  const operations = [...new Set(args.operations.split(","))].map(
    (word) =>
      ALL_OPERATIONS.find((operation) => operation === word) ??
      refuse(`${word} is not an operation; use ${ALL_OPERATIONS.join(", ")}`),
  );
  const resources = [
    ...(["topic", "group", "producer", ...AMQP_RESOURCES, "mqtt"] as const).flatMap((resource) =>
      [...new Set(args[resource])].map((name) => ({ resource, name })),
    ),
    ...(args.cluster ? [{ resource: "cluster", name: "" } as const] : []),
  ];
  if (resources.length === 0)
    refuse(
      "the rule has no resource; " +
        "give --topic, --group, --producer, --mqtt or --cluster, or for AMQP --vhost, --exchange or --queue",
    );
  return resources.flatMap((resource) =>
    operations.map((operation) => ({ principal: principalOf(args.who), deny, operation, ...resource })),
  );
}

export const quotaHolderOptions = {
  user: { type: "string", requiresArg: true, describe: "For this user, or with '*' for each user" },
  "client-id": { type: "string", requiresArg: true, describe: "For this client id, or with '*' for each client id" },
} as const;

/** @throws QuireError INVALID_FIELD */
export function quotaHolderOf({
  user = "",
  "client-id": clientId = "",
}: InferredOptionTypes<typeof quotaHolderOptions>): Pick<Quota, "user" | "clientId"> {
  return user === "" && clientId === ""
    ? refuse("a quota belongs to a user, a client id or both; give --user or --client-id")
    : { user, clientId };
}

function refuse(message: string): never {
  throw new QuireError("INVALID_FIELD", message);
}
