import type { Quire } from "../../../../client/index.ts";

/** For `Cluster.once`, so that all sections see the same objects. */
export const amqpObjects = (quire: Quire) => quire.amqp().storedObjects({});
