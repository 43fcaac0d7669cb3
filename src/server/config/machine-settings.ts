/** The settings of a machine and its processes. */
import { limits, MIB } from "../../base/limits.ts";
import { bytes, integer, type Setting, text, yesOrNo } from "../../base/settings/kinds.ts";

const GIB = 1024 * MIB;

/** The parsed value of `processes: auto`. `resolveSettings` replaces it, so no `Config` has it. */
export const AUTO = 0;

function orAuto(count: Setting<number>): Setting<number> {
  return {
    ...count,
    accepts: `${count.accepts}, or auto`,
    parse(raw) {
      if (raw === "auto") return { value: AUTO };
      const parsed = count.parse(raw);
      return "problem" in parsed ? { problem: `${parsed.problem}, and is not auto` } : parsed;
    },
  };
}

export const machineSettings = {
  machine: text({
    default: "",
    lengthMax: 255,
    doc:
      "Name of this broker's machine. Replicas are spread over machines. " +
      "The brokers of `processes` share a machine automatically.",
  }),
  processes: orAuto(
    integer({
      default: 1,
      min: 1,
      max: limits.processesPerMachine,
      doc:
        "Number of brokers that `quire server` runs on this machine. " +
        "Each additional one adds 1,000 to the node id and 1 to every port that is not shared. " +
        "auto: one for every two cores, as far as the memory allows; the first start stores that number.",
    }),
  ),
  sharePorts: yesOrNo({
    default: false,
    doc:
      "Whether the brokers of `processes` share the ports of protocols whose clients need only one address. " +
      "With `processes: auto`, the default is true.",
  }),
  shareQuotas: yesOrNo({
    default: false,
    doc:
      "Whether a quota counts once for all brokers of `processes`, and not for each of them. " +
      "With `processes: auto`, the default is true.",
  }),
  memoryBytes: bytes({
    default: 0,
    min: 0,
    max: 1024 * GIB,
    doc:
      "Memory from which each broker sizes its heap; less than 256 MiB counts as 256 MiB. " +
      "0: the memory of the machine or container, divided by `processes`.",
  }),
} as const;
