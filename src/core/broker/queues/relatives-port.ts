/** The requests between the leaders of an ancestor and a descendant. All can be repeated. */
import type { TopicPartition } from "../../cluster/view.ts";
import type { IdRequests } from "./ids/inherited-ids.ts";
import type { LastOccurrence, LastOccurrenceRequest } from "./leader/last-occurrence.ts";
import type { OrderRequests } from "./order/order-port.ts";

interface RelativeRequests extends IdRequests, OrderRequests {
  "last-occurrence"(request: LastOccurrenceRequest): LastOccurrence;
}

export type RelativeKind = keyof RelativeRequests;
export type RelativeRequest<Kind extends RelativeKind = RelativeKind> = {
  [Each in Kind]: Parameters<RelativeRequests[Each]>[0] &
    TopicPartition & { readonly kind: Each; readonly topicId: string };
}[Kind];
export type RelativeAnswer<Kind extends RelativeKind> = ReturnType<RelativeRequests[Kind]>;
