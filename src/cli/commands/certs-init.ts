import { initAuthority } from "../certs/authority.ts";
import { AUTHORITY_DAYS, certsCommand, daysOption, folderOption, validFor } from "../certs/certificate-options.ts";
import { printWritten } from "../certs/print-written.ts";
import { command } from "../command-line/command.ts";
import { jsonOption } from "../options/shared-options.ts";

export const certsInitCommand = command({
  usage: "certs init",
  summary: "Make a private authority for the certificates of a cluster",
  options: {
    ...folderOption,
    days: { ...daysOption.days, default: AUTHORITY_DAYS, describe: "Days until the authority expires" },
    ...jsonOption,
  },
  examples: [["$0 certs init", "for a cluster that exists; quire init also does this for a new one"]],
  async run({ folder, days, json }) {
    printWritten(await initAuthority(folder, validFor(days)), {
      json,
      next: [
        "Keep ca.key secret, and off the machines of the brokers: with it, anybody can act as any broker or user.",
        `Next, for each broker: ${certsCommand("issue --broker 1 --host broker-1.example", { folder })}`,
        `If the authority is for a fleet instead, for each device: ${certsCommand("issue --device NAME", { folder })}`,
      ],
    });
  },
});
