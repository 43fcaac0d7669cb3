import { QuireError } from "../../base/errors.ts";
import type { Holder } from "../certs/certificate.ts";
import { holderFiles } from "../certs/certificate-folder.ts";
import {
  brokerHolder,
  daysOption,
  deviceHolder,
  folderOption,
  holderOptions,
  userHolder,
  validFor,
} from "../certs/certificate-options.ts";
import { issue } from "../certs/issuing.ts";
import { printWritten, shortenedNote } from "../certs/print-written.ts";
import { command } from "../command-line/command.ts";
import { jsonOption } from "../options/shared-options.ts";

export const certsIssueCommand = command({
  usage: "certs issue",
  summary: "Make the key and the certificate of a broker, a user or a device",
  options: { ...holderOptions, ...daysOption, ...folderOption, ...jsonOption },
  examples: [
    ["$0 certs issue --broker 4 --host broker-4.example --host 10.0.0.4", "for a broker"],
    ["$0 certs issue --user billing --days 90", "for a user who logs in with a certificate"],
    ["$0 certs issue --device s-17 --folder sensors", "for a device, after quire certs init --folder sensors"],
  ],
  async run({ broker, host = [], machine = false, user, device, days, folder, json }) {
    const client = user !== undefined ? userHolder(user) : device !== undefined ? deviceHolder(device) : undefined;
    const holder = broker !== undefined ? brokerHolder(broker, host, { coversMachine: machine }) : client;
    if (holder === undefined)
      throw new QuireError("INVALID_FIELD", "missing: --broker with --host, or --user, or --device");
    if (machine && broker === undefined) throw new QuireError("INVALID_FIELD", "--machine needs --broker");
    const validity = validFor(days);
    const written = await issue(folder, holder, validity);
    printWritten(written, {
      json,
      next: [
        ...shortenedNote(written, validity.expiresMs, folder),
        nextStep(holder, holderFiles(folder, holder).folder),
      ],
    });
  },
});

function nextStep(holder: Holder, folder: string): string {
  if (holder.kind === "device")
    return (
      `Give ${folder} and the cluster's ca.crt to the device. ` +
      `It logs in as device:FLEET:${holder.name} if tls.deviceCaFiles has FLEET=FILE, ` +
      "where FILE is the fleet's authority/ca.crt."
    );
  if (holder.kind === "user")
    return (
      `Give ${folder} to the user. ` +
      `The certificate logs in while ${holder.name} is a user of the cluster, or is in auth.administrators.`
    );
  return (
    `Copy the files in ${folder} to the broker's machine. ` +
    "Set tls.certFile to broker.crt, tls.keyFile to broker.key, and tls.caFile and tls.clientCaFile to ca.crt. " +
    'To get the settings of a new broker too, delete that folder, and run "quire broker add HOST".'
  );
}
