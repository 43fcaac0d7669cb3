import { inMix, type Mutant, mutantsOf } from "../../../../simulation/mutants/mutant.ts";

const mutant = (name: string, file: string, find: string, replace = ""): Mutant =>
  inMix(["amqp rules"], mutantsOf("access")(name, [file, find, replace]));

const SERVICE = "protocols/amqp/service";

export const amqpRuleMutants: readonly Mutant[] = [
  mutant(
    "the deletion of a queue ignores a denial of its topic",
    `${SERVICE}/topology/queue-requests.ts`,
    "await by.call.require(toDeleteStorage(known.routing, info));",
  ),
  mutant(
    "the deletion of a virtual host ignores the denials of its queues",
    `${SERVICE}/rights/denied-changes.ts`,
    "function checkVhostDeletion(routing, vhost, call) {",
    "function checkVhostDeletion(routing, vhost, call) { return;",
  ),
  mutant(
    "a policy changes a denied queue",
    `${SERVICE}/rights/denied-changes.ts`,
    "needed.push(...toGovern(routing, queue, after));",
    ";",
  ),
  mutant(
    "a policy removes the messages of a denied queue that is declared later",
    `${SERVICE}/rights/denied-changes.ts`,
    "if (!rule.deny) return [];",
    "return [];",
  ),
  mutant(
    "a user who is denied the topic of a queue unbinds it",
    `${SERVICE}/topology/exchange-requests.ts`,
    'onTopicOf(stored, "write", queue.spec).map(implied)',
    "[]",
  ),
  mutant(
    "general calls on the group of a queue ignore the denials of its topic",
    "server/routing/owner-permissions.ts",
    'implied({ operation, resource: "topic", name: topic })',
    'implied({ operation: "describe", resource: "topic", name: topic })',
  ),
];
