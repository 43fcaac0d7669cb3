import { QuireError } from "../../base/errors.js";
import { folderAt, nodeIdAt, placesWithData } from "../../server/config/machine-brokers.js";
import type { Config } from "../../server/config/settings.js";

/**
 * Checks the files of a machine before any of its brokers starts.
 *
 * @throws QuireError INVALID_SETTING with one line for each problem
 */
export function checkMachine(config: Config): void {
  const problems = abandonedBrokers(config);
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
