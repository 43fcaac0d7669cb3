import { QuireError } from "../../base/errors.ts";
import { extendAuthority } from "../certs/authority.ts";
import { holderName, type Issued, readAuthorities, readIssued } from "../certs/certificate-folder.ts";
import {
  AUTHORITY_DAYS,
  brokerHolder,
  daysOption,
  folderOption,
  holderOptions,
  newKeyOption,
  validFor,
} from "../certs/certificate-options.ts";
import { renew } from "../certs/issuing.ts";
import { printWritten, shortenedNote } from "../certs/print-written.ts";
import { command } from "../command-line/command.ts";
import { jsonOption } from "../options/shared-options.ts";

export const certsRenewCommand = command({
  usage: "certs renew",
  summary: "Renew the certificates in a folder, or that of one broker, user or device",
  options: {
    ...holderOptions,
    authority: {
      type: "boolean",
      default: false,
      describe: `First extend the authority to ${AUTHORITY_DAYS} days from now; its key stays`,
    },
    ...newKeyOption,
    ...daysOption,
    ...folderOption,
    ...jsonOption,
  },
  examples: [
    ["$0 certs renew", "all brokers and users; their keys stay"],
    ["$0 certs renew --broker 2 --host new.example --new-key", "for a broker that moves to another machine"],
    ["$0 certs renew --broker 2 --machine", "before broker 2 gets the setting processes"],
    ["$0 certs renew --authority", "before the authority expires"],
  ],
  async run(args) {
    const { folder, authority, json } = args;
    const validity = validFor(args.days);
    // A wrong folder is named before a missing certificate.
    readAuthorities(folder);
    const selected = select(args);
    const extended = authority ? await extendAuthority(folder, validFor(AUTHORITY_DAYS)) : [];
    const renewed = await renew(folder, selected, { validity, hasNewKey: args["new-key"] });
    const next = [
      ...shortenedNote(renewed, validity.expiresMs, folder),
      "Copy the changed files to their brokers and users. " +
        "Running brokers load them by themselves, and keep their connections.",
      ...(authority ? ["Every client needs the new ca.crt before its old one expires. Until then, both work."] : []),
    ];
    printWritten([...extended, ...renewed], { json, next });
  },
});

interface Selection {
  readonly folder: string;
  readonly broker: number | undefined;
  readonly host: readonly string[] | undefined;
  readonly machine: boolean | undefined;
  readonly user: string | undefined;
  readonly device: string | undefined;
  readonly authority: boolean;
}

/** Returns the certificates to renew, with the hosts that they get. @throws QuireError INVALID_FIELD */
function select({ folder, broker, host, machine, user, device, authority }: Selection): Issued[] {
  if (host !== undefined && broker === undefined)
    throw new QuireError("INVALID_FIELD", "--host needs --broker, because it replaces the hosts of one broker");
  if (machine !== undefined && broker === undefined) throw new QuireError("INVALID_FIELD", "--machine needs --broker");
  const name = Object.entries({ broker, user, device })
    .find(([, given]) => given !== undefined)
    ?.join(" ");
  const selected = readIssued(folder).filter(({ holder }) => name === undefined || holderName(holder) === name);
  if (selected.length === 0 && (name !== undefined || !authority)) {
    throw new QuireError(
      "INVALID_FIELD",
      `${folder} has no certificate of ${name ?? "a broker or user"}; make one with quire certs issue`,
    );
  }
  if (host === undefined && machine === undefined) return selected;
  return selected.map((issued) => {
    const { holder } = issued;
    if (holder.kind !== "broker") return issued;
    const coversMachine = machine ?? holder.coversMachine ?? false;
    return { ...issued, holder: brokerHolder(holder.nodeId, host ?? holder.hosts, { coversMachine }) };
  });
}
