import { diskFaults } from "./disk-faults.ts";
import type { Fault, Need } from "./fault.ts";
import { networkFaults } from "./network-faults.ts";
import { powerFaults } from "./power-faults.ts";
import { processFaults } from "./process-faults.ts";
import { rollbackFaults } from "./rollback-faults.ts";
import { rotFaults } from "./rot-faults.ts";
import type { RunOptions } from "./run-options.ts";
import { runTool } from "./run-tool.ts";

export const ALL_FAULTS: readonly Fault[] = [
  ...processFaults,
  ...networkFaults,
  ...powerFaults,
  ...diskFaults,
  ...rotFaults,
  ...rollbackFaults,
];

/** `only` is a part of a name, or several parts with `|` between them. */
export const isSelected = (name: string, only: string): boolean => only.split("|").some((part) => name.includes(part));

/**
 * Returns the selected faults that this machine can inject, and prints the others. `powerCutter` is undefined if it
 * cannot cut the power of a disk.
 */
export async function possibleFaults(
  { only, brokers }: Pick<RunOptions, "only" | "brokers">,
  powerCutter: string | undefined,
): Promise<Fault[]> {
  const hasStrace = await runTool("strace", ["-o", "/dev/null", "-e", "inject=fdatasync:error=EIO", "true"]).then(
    () => true,
    () => false,
  );
  const missing: Partial<Record<Need, string>> = {
    ...(powerCutter === undefined && {
      "power-cut": "neither perl nor python3 can shut down an ext4 file system here",
    }),
    ...(!hasStrace && { strace: "strace cannot make system calls fail here" }),
  };
  return ALL_FAULTS.filter(({ name, needs, brokersMin = 1 }) => {
    if (!isSelected(name, only)) return false;
    const tooFewBrokers = brokersMin > brokers ? `needs ${brokersMin} brokers` : undefined;
    const obstacle = needs && missing[needs];
    if (obstacle !== undefined) console.error(`skipped: ${name} (${obstacle})`);
    // The size of the cluster is a choice, so a release must not count this as a skipped check.
    else if (tooFewBrokers !== undefined) console.error(`not for this cluster: ${name} (${tooFewBrokers})`);
    return obstacle === undefined && tooFewBrokers === undefined;
  });
}
