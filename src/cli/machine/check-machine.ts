import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { hostOf } from "../../base/address.js";
import { QuireError } from "../../base/errors.js";
import { limits } from "../../base/limits.js";
import { folderNameOf, machineBrokers, nodeIdAt } from "../../server/config/machine-brokers.js";
import type { Config } from "../../server/config/settings.js";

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
  const { processes, dataFolder } = config;
  const folderAt = (place: number): string => join(dataFolder, folderNameOf(nodeIdAt(config, place)));
  const places = [...Array(limits.processesPerMachine).keys()].filter(
    (place) => place >= processes && existsSync(join(folderAt(place), "identity")),
  );
  const needed = Math.max(...places) + 1;
  return places.map((place) => {
    const nodeId = nodeIdAt(config, place);
    return (
      `processes is ${processes}, but ${folderAt(place)} has the data of broker ${nodeId}, which would not start; ` +
      `set processes to ${needed}. To run fewer brokers, ` +
      `run \`quire broker remove ${nodeId}\` while that broker runs, and delete its folder once it is removed`
    );
  });
}

function missingCertificates(config: Config): string[] {
  return machineBrokers(config)
    .slice(1)
    .filter(({ tls }) => tls.certFile !== "" && !existsSync(tls.certFile))
    .map(
      ({ nodeId, tls, advertise, listen }) =>
        `broker ${nodeId} needs a certificate of its own in ${tls.certFile}; ` +
        `run \`quire certs issue --broker ${nodeId} --host ${hostOf(advertise || listen)}\`, ` +
        `and copy the files that it writes to ${dirname(tls.certFile)}`,
    );
}
