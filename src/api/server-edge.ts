import type { CallContext } from "../base/call-context.ts";
import { ProducerIds } from "../server/routing/producer-ids.ts";
import { StartOffsets } from "../server/routing/start-offsets.ts";
import { WholeTransactions } from "../server/routing/transactions/whole-transactions.ts";
import { ProducerIdRate } from "../server/security/quotas/producer-id-rate.ts";
import type { Edge } from "./edge.ts";
import { DecodedBatches } from "./follow/decoded-batches.ts";
import { MetadataFeed } from "./metadata-feed.ts";
import type { SubscribeMemory } from "./subscribe-stream.ts";

interface StreamParts {
  readonly subscribeMemory: SubscribeMemory;
  /**
   * On the server for brokers: the edge for streams from a `Tunnel`. It has metrics, because the first broker counts
   * nothing within such a stream.
   */
  readonly tunnelEdge?: Edge;
}

/** The edge, with the state that the handlers of one server share. */
export interface ServerEdge extends Edge, StreamParts {
  readonly producerIds: ProducerIds;
  readonly producerIdRate: ProducerIdRate;
  readonly startOffsets: StartOffsets;
  readonly wholeTransactions: WholeTransactions;
  readonly metadataFeed: MetadataFeed;
  readonly decodedBatches: DecodedBatches;
}

export function createServerEdge(edge: Edge, parts: StreamParts): ServerEdge {
  const producerIds = new ProducerIds(edge);
  return {
    ...edge,
    ...parts,
    producerIds,
    producerIdRate: new ProducerIdRate(edge.clock),
    startOffsets: new StartOffsets(edge),
    wholeTransactions: new WholeTransactions(edge, producerIds),
    metadataFeed: new MetadataFeed(edge.view, edge.clock),
    decodedBatches: new DecodedBatches(edge.clock),
  };
}

/** Returns the edge for a stream that may come from a `Tunnel`. */
export const edgeOfStream = (edge: ServerEdge, { context }: { readonly context: CallContext }): Edge =>
  context.forwarded ? edge : (edge.tunnelEdge ?? edge);
