/** The options that `quire certs` and `quire init` share, and their checks. */
import { isIP } from "node:net";
import { isStoredName, STORED_NAMES } from "../../base/access/access-names.ts";
import { QuireError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { systemClock } from "../../base/system-ports.ts";
import { shellWord } from "../../base/text/shell-word.ts";
import type { BrokerHolder, Holder, Validity } from "./certificate.ts";

const DAY_MS = 86_400_000;
export const AUTHORITY_DAYS = 3_650;
export const CERTIFICATE_DAYS = 365;
const DAYS_MAX = 36_500;
/** A certificate is valid from a day ago, so that a machine whose clock is behind accepts it at once. */
const BACKDATED_MS = DAY_MS;
const HOST_NAME = /^(?=.{1,253}$)[a-z0-9]([a-z0-9_-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9_-]*[a-z0-9])?)*$/;

const FOLDER_DEFAULT = "quire-cluster";

export const folderOption = {
  folder: {
    type: "string",
    requiresArg: true,
    default: FOLDER_DEFAULT,
    describe: "Folder of the authority and its certificates",
  },
} as const;

/** Returns the command line of `quire certs` with these words, for the authority in `folder`. */
export const certsCommand = (words: string, { folder }: { readonly folder: string }): string =>
  `quire certs ${words}${folder === FOLDER_DEFAULT ? "" : ` --folder ${shellWord(folder)}`}`;

export const daysOption = {
  days: {
    type: "number",
    requiresArg: true,
    default: CERTIFICATE_DAYS,
    describe: "Days until a certificate expires, at most until its authority does",
  },
} as const;

export const newKeyOption = {
  "new-key": { type: "boolean", default: false, describe: "Also replace the private keys of brokers and users" },
} as const;

export const holderOptions = {
  broker: { type: "number", requiresArg: true, conflicts: "user", describe: "Node id of a broker" },
  host: {
    type: "string",
    array: true,
    requiresArg: true,
    describe: "Name or IP address at which clients or brokers reach the broker; can be given several times",
  },
  machine: {
    type: "boolean",
    describe: "With --broker N: also valid for the brokers N + 1000, N + 2000 and so on of the setting processes",
  },
  user: { type: "string", requiresArg: true, conflicts: "host", describe: "Name of a user" },
  device: {
    type: "string",
    requiresArg: true,
    conflicts: ["broker", "host", "user"],
    describe: "Name of a device, in the --folder of its fleet",
  },
} as const;

/** Returns the time from now until `days` later. @throws QuireError INVALID_FIELD */
export function validFor(days: number): Validity {
  if (days < 1 || days > DAYS_MAX) throw new QuireError("INVALID_FIELD", `--days ${days} is outside 1 to ${DAYS_MAX}`);
  const nowMs = systemClock.wallMs();
  return { startMs: nowMs - BACKDATED_MS, expiresMs: nowMs + days * DAY_MS };
}

/** Returns a host as certificates contain it: in lower case, and without brackets. @throws QuireError INVALID_FIELD */
export function checkHost(given: string): string {
  const host = given.toLowerCase().replace(/^\[(.*)\]$/, "$1");
  // The URL parser writes an IPv6 address in its shortest form, and only with hexadecimal digits.
  if (isIP(host) === 6 && URL.canParse(`http://[${host}]`)) return new URL(`http://[${host}]`).hostname.slice(1, -1);
  if (isIP(host) === 4 || (HOST_NAME.test(host) && !/^[\d.]+$/.test(host))) return host;
  throw new QuireError(
    "INVALID_FIELD",
    `${JSON.stringify(given)} is not a host; give a name such as broker-1.example or an IP address, without a port`,
  );
}

/** @throws QuireError INVALID_FIELD */
export function brokerHolder(nodeId: number, hosts: readonly string[], { coversMachine = false } = {}): BrokerHolder {
  if (nodeId < 1 || nodeId > limits.nodeIdMax)
    throw new QuireError("INVALID_FIELD", `--broker ${nodeId} is not a node id from 1 to ${limits.nodeIdMax}`);
  if (coversMachine && nodeId >= limits.nodeIdStep)
    throw new QuireError(
      "INVALID_FIELD",
      `--machine needs the first broker of a machine, whose node id is below ${limits.nodeIdStep}`,
    );
  if (hosts.length === 0)
    throw new QuireError(
      "INVALID_FIELD",
      "--broker needs --host, with each host in the broker's advertise, peerAdvertise and peers",
    );
  const checked = [...new Set(hosts.map(checkHost))];
  const wildcard = checked.find((host) => host === "0.0.0.0" || host === "::");
  if (wildcard !== undefined)
    throw new QuireError(
      "INVALID_FIELD",
      `nobody can connect to ${wildcard}; give the name or address of the broker's machine`,
    );
  return { kind: "broker", nodeId, hosts: checked, ...(coversMachine && { coversMachine }) };
}

/** @throws QuireError INVALID_NAME */
export function userHolder(name: string): Holder {
  // The name becomes part of a folder's name.
  if (isStoredName(name) && !/[/\\]/.test(name)) return { kind: "user", name };
  throw new QuireError(
    "INVALID_NAME",
    `${JSON.stringify(name)} is not the name of a user with a certificate; use ${STORED_NAMES}, and no slash`,
  );
}

/** @throws QuireError INVALID_NAME */
export function deviceHolder(name: string): Holder {
  if (/^[\w.@-]{1,64}$/.test(name)) return { kind: "device", name };
  throw new QuireError(
    "INVALID_NAME",
    `${JSON.stringify(name)} is not the name of a device; use 1 to 64 characters from A-Z a-z 0-9 . _ - @`,
  );
}
