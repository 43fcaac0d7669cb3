import { type AccessRule, AMQP_RESOURCES, matchesName } from "../../../base/access/access.ts";
import { ruleNameOf, ruleNameOfVhost } from "../../../base/access/scoped-rule-names.ts";
import { shellWord } from "../../../base/text/shell-word.ts";
import { bypassedDenials, type RuleCheck } from "../../../cli/access/rule-warnings.ts";
import type { Quire } from "../../../client/index.ts";

/** Warns of virtual hosts that lack their escapes, and of denials for queues that a rule for a topic gets around. */
export const checkRules: RuleCheck = async (quire, added) => [
  ...(await unescapedVhosts(quire, added)),
  ...(await bypassedDenials(quire, added, {
    resource: "queue",
    remedy: "Narrow the rule for the topic, or deny the topic too.",
    async loadTopics() {
      const queues = (await quire.amqp().list("queue")).map((queue) => ({ ...queue, ruleName: ruleNameOf(queue) }));
      return ({ name }) => queues.flatMap(({ ruleName, topic }) => (topic && matchesName(name, ruleName) ? topic : []));
    },
  })),
];

/** `a:b:c` is a valid name of the queue `b:c` in the virtual host `a`, so it cannot be refused. */
async function unescapedVhosts(quire: Quire, added: readonly AccessRule[]): Promise<string[]> {
  const suspects = added.filter(
    ({ resource, name }) => AMQP_RESOURCES.some((each) => each === resource) && /%|:.*:/.test(name),
  );
  if (suspects.length === 0) return [];
  const vhosts = (await quire.amqp().list("vhost")).filter(({ name }) => ruleNameOfVhost(name) !== name);
  return suspects.flatMap(({ resource, name }) =>
    vhosts
      .filter((vhost) => `${name}:`.startsWith(`${vhost.name}:`))
      .map(
        ({ name: vhost }) =>
          `--${resource} ${name} does not apply to the virtual host ${vhost}. If you mean that one, remove the rule, ` +
          `and use: --${resource} ${shellWord(ruleNameOfVhost(vhost) + name.slice(vhost.length))}`,
      ),
  );
}
