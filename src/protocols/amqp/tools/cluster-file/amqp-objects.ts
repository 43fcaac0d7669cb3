import type { Quire } from "../../../../client/index.js";

/** For `Cluster.once`, so that all sections see the same objects. */
export const amqpObjects = (quire: Quire) => quire.amqp().storedObjects({});
