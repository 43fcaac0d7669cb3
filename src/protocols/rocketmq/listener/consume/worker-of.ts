import type { RocketmqCall } from "../edge.ts";

/** The end of a client id is its unique part. */
const CLIENT_ID_LENGTH_MAX = 100;

/**
 * Returns the name of a consumer in queue groups. It includes the user, so that no other user can act as this consumer.
 */
export const workerOf = ({ clientId, caller: { principal } }: RocketmqCall): string =>
  clientId.slice(-CLIENT_ID_LENGTH_MAX).replaceAll(" ", "_") + (principal === undefined ? "" : ` (${principal})`);
