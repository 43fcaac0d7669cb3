import { X509Certificate } from "node:crypto";
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { hostOf } from "../../base/address.ts";
import { QuireError } from "../../base/errors.ts";
import {
  folderAt,
  folderNameOf,
  machineBrokers,
  nodeIdAt,
  placesWithData,
} from "../../server/config/machine-brokers.ts";
import type { Config } from "../../server/config/settings.ts";
import { nodeIdsIn } from "../../wire/tls/certificate-names.ts";

/**
 * Checks the files of a machine before any of its brokers starts.
 *
 * @throws QuireError INVALID_SETTING with one line for each problem
 */
export function checkMachine(config: Config): void {
  const problems = [...abandonedBrokers(config), ...missingCertificates(config)];
  if (problems.length > 0)
    throw new QuireError("INVALID_SETTING", problems.join("\n"), { details: { setting: "processes" } });
}

/** A broker that no longer starts would leave its partitions with one replica less, or with none. */
function abandonedBrokers(config: Config): string[] {
  const { processes } = config;
  const places = placesWithData(config).filter((place) => place >= processes);
  const needed = Math.max(...places) + 1;
  return places.map((place) => {
    const nodeId = nodeIdAt(config, place);
    return (
      `processes is ${processes}, but ${folderAt(config, place)} has the data of broker ${nodeId}, which would not start; ` +
      `set processes to ${needed}. To run fewer brokers, ` +
      `run \`quire broker remove ${nodeId}\` while that broker runs, and delete its folder once it is removed`
    );
  });
}

function missingCertificates(config: Config): string[] {
  const { nodeId: first, tls, advertise, listen } = config;
  const [, ...further] = machineBrokers(config);
  const sharing = further.filter((broker) => broker.tls.certFile === tls.certFile).map(({ nodeId }) => nodeId);
  if (tls.certFile === "" || sharing.length === 0) return [];
  const certified = nodeIdsInFile(tls.certFile);
  const missing = sharing.filter((nodeId) => !certified.includes(nodeId));
  const [example] = missing;
  if (example === undefined) return [];
  const folder = dirname(tls.certFile);
  return [
    `${tls.certFile} is not a certificate for broker ${missing.join(", ")}; ` +
      `run \`quire certs renew --broker ${first} --machine\`, and copy the new certificate to ${folder}. ` +
      "Or give each broker its own: " +
      `run \`quire certs issue --broker ${example} --host ${hostOf(advertise || listen)}\`, ` +
      `and copy the files that it writes to ${join(folder, folderNameOf(example))}`,
  ];
}

function nodeIdsInFile(certFile: string): number[] {
  try {
    return nodeIdsIn(new X509Certificate(readFileSync(certFile)).subjectAltName);
  } catch {
    // A file that is missing or damaged is valid for no broker.
    return [];
  }
}
