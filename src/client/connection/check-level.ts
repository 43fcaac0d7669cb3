import { QuireError } from "../../base/errors.ts";
import { FEATURE_LEVEL_MIN } from "../../base/feature-level.ts";

/**
 * Returns the refusal of a cluster whose feature level is too low. Its brokers would ignore the fields that they do not
 * know, and run a delayed job at once, for example. No other code of the client or the tools checks a level.
 *
 * @param level as in the metadata, where 0 stands for the levels 1 and 2
 * @internal
 */
export function checkLevel(level: number, address: string): QuireError | undefined {
  if (level >= FEATURE_LEVEL_MIN) return undefined;
  return new QuireError(
    "FEATURE_LEVEL_UNSUPPORTED",
    `the cluster at ${address} has feature level ${level || "1 or 2"}, ` +
      `and this client needs level ${FEATURE_LEVEL_MIN}; ` +
      "use the client or quire command of the cluster's release until the cluster is upgraded",
    { details: { featureLevel: FEATURE_LEVEL_MIN } },
  );
}
