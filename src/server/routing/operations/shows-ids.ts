import type { QueuesView } from "../../../core/cluster/queue-info.ts";
import type { ClusterView } from "../../../core/cluster/view.ts";

/**
 * The highest id of each kind in a request, or 0. Ids are issued in rising order, so a view that shows the highest one
 * shows all.
 */
export interface IssuedIds {
  readonly queueId: number;
  /** An id without an owner. */
  readonly producerId: number;
}

interface Views {
  readonly view: Pick<ClusterView, "isProducerIdReserved">;
  readonly queues: { readonly view: QueuesView };
}

/** Whether this broker has applied the changes that issued the ids. The queue group may be deleted by now. */
export function showsIds({ view, queues }: Views, { queueId, producerId }: IssuedIds): boolean {
  if (producerId > 0 && !view.isProducerIdReserved(producerId)) return false;
  return queueId <= 0 || queues.view.group(queueId) !== undefined || queues.view.isDeleted(queueId);
}
