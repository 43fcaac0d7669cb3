import type { CallContext } from "../base/call-context.js";
import { ProducerIds } from "../server/routing/producer-ids.js";
import { StartOffsets } from "../server/routing/start-offsets.js";
import { WholeTransactions } from "../server/routing/transactions/whole-transactions.js";
import { ProducerIdRate } from "../server/security/quotas/producer-id-rate.js";
import type { Edge } from "./edge.js";
import { DecodedBatches } from "./follow/decoded-batches.js";
import { MetadataFeed } from "./metadata-feed.js";
import type { SubscribeMemory } from "./subscribe-stream.js";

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
