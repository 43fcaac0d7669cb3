import { byMachine, type Machine } from "../../base/cluster/by-machine.ts";
import { QuireError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { shown } from "../../base/shown.ts";
import { shellWord } from "../../base/text/shell-word.ts";
import { suggest } from "../../base/text/suggest.ts";
import type { BrokerDescription } from "../../client/index.ts";

export const machineArgument = {
  type: "string",
  demandOption: true,
  describe: "Name of the machine, or the node id of one of its brokers",
} as const;

/** A name takes precedence over a node id. @throws QuireError INVALID_FIELD */
export function findMachine(brokers: readonly BrokerDescription[], wanted: string): Machine<BrokerDescription> {
  const machines = byMachine(brokers);
  const found =
    machines.find(({ name }) => name === wanted) ??
    machines.find((machine) => machine.brokers.some(({ nodeId }) => String(nodeId) === wanted));
  if (found !== undefined) return found;
  // A removal may end for the first broker before the others. The machine must not seem removed then.
  const rest = machines.find((machine) =>
    machine.brokers.some(({ nodeId }) => String(nodeId % limits.nodeIdStep) === wanted),
  );
  if (rest !== undefined)
    throw new QuireError(
      "INVALID_FIELD",
      `the cluster has no broker ${wanted}, but machine ${machineText(rest)} still belongs to it; ` +
        `if you mean that machine, do not switch it off yet, and name it as ${shellWord(rest.name)}`,
    );
  const meant = suggest(
    wanted,
    machines.map(({ name }) => name),
  );
  throw new QuireError(
    "INVALID_FIELD",
    `the cluster has no machine ${shown(wanted)}${meant === undefined ? "" : ` (the closest name is ${meant})`}; ` +
      "use a name or node id from quire cluster status. A machine that was removed is no longer listed",
  );
}

export const machineText = ({ name, brokers }: Machine<{ readonly nodeId: number }>): string =>
  `${name} (${brokers.length === 1 ? "broker" : "brokers"} ${brokers.map(({ nodeId }) => nodeId).join(", ")})`;
