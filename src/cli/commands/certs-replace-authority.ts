import { QuireError } from "../../base/errors.ts";
import { addAuthority, retireAuthority, switchAuthority } from "../certs/authority.ts";
import {
  AUTHORITY_DAYS,
  certsCommand,
  daysOption,
  folderOption,
  newKeyOption,
  validFor,
} from "../certs/certificate-options.ts";
import { printWritten } from "../certs/print-written.ts";
import { command } from "../command-line/command.ts";
import { jsonOption } from "../options/shared-options.ts";

export const certsReplaceAuthorityCommand = command({
  usage: "certs replace-authority <step>",
  summary: "Replace the authority and its key in three steps, while the cluster runs",
  positionals: { step: { type: "string", demandOption: true, describe: "add, switch or retire, in this order" } },
  options: { ...newKeyOption, ...daysOption, ...folderOption, ...jsonOption },
  examples: [
    ["$0 certs replace-authority add", "first: trust a new authority beside the old one"],
    [
      "$0 certs replace-authority switch --new-key",
      "when everybody has the new ca.crt: let the new authority sign all certificates",
    ],
    ["$0 certs replace-authority retire", "when everybody uses the new certificates: stop trusting the old authority"],
  ],
  async run({ step, folder, days, json, "new-key": hasNewKey }) {
    if (step === "add") {
      const next =
        "Copy ca.crt to all brokers and all clients. Restart the clients that read it only once; " +
        `Quire's own rereads a caFile. Then: ${certsCommand("replace-authority switch --new-key", { folder })}`;
      return printWritten(await addAuthority(folder, validFor(AUTHORITY_DAYS)), { json, next: [next] });
    }
    if (step === "switch") {
      const next =
        "Copy the changed files to their brokers and users. " +
        `When all use them: ${certsCommand("replace-authority retire", { folder })}`;
      return printWritten(await switchAuthority(folder, { validity: validFor(days), hasNewKey }), {
        json,
        next: [next],
      });
    }
    if (step !== "retire")
      throw new QuireError("INVALID_FIELD", `there is no step ${step}; use add, switch and retire, in this order`);
    const next =
      "Copy ca.crt to all brokers and all clients. " +
      "They then refuse new connections with certificates of the old authority.";
    printWritten(retireAuthority(folder), { json, next: [next] });
  },
});
