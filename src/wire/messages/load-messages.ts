import type { ClusterLoad, LoadSource } from "../../base/load/load-source.ts";
import type { GetLoadResponse } from "../generated/messages.ts";

/** A load needs no conversion in the other direction, because the encoder leaves out its undefined fields. */
export const clusterLoadFrom = ({ sources, unreportedBrokers }: GetLoadResponse): ClusterLoad => ({
  sources: sources.map(({ kind, name, busy, operations, waiting, client }) => ({
    kind: kind as LoadSource["kind"],
    name,
    busy,
    operations,
    waiting,
    client: client === null ? undefined : { ...client },
  })),
  unreportedBrokers,
});
