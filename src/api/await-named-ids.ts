import { hasOwner } from "../base/access/producer-owner.js";
import type { CallContext } from "../base/call-context.js";
import type { CallStep } from "../server/listener/grpc/active-call.js";
import { awaitIds } from "../server/routing/issued-ids.js";
import type { PeerRequest } from "../server/routing/queues/peer-requests.js";
import type { Routing } from "../server/routing/routing.js";
import type { ProgressMessage } from "../wire/messages/transaction-messages.js";
import { backupService, produceService, queuePeerService, queueService, transactionService } from "../wire/services.js";
import { queueOfToken } from "./queues/job-token.js";

/** The ids in a request or in a message of a stream. Their fields are not checked yet. */
interface NamedIds {
  readonly queues?: readonly number[];
  readonly producers?: readonly number[];
}

interface Method<Request> {
  readonly path: string;
  requestDeserialize(bytes: Buffer): Request;
}

const row = <Request>({ path }: Method<Request>, idsOf: (request: Request) => NamedIds) => [path, idsOf as (request: unknown) => NamedIds] as const;

const ofQueue = ({ queueId }: { readonly queueId: number }): NamedIds => ({ queues: [queueId] });

const queuesOf = (progress: ProgressMessage | null): number[] =>
  progress === null ? [] : [...progress.jobs.map(({ queueId }) => queueId), ...progress.jobTokens.map(queueOfToken)];

/**
 * RenewLeases is missing because it refuses nothing: a broker has no leases of a group that it does not know. Most requests between brokers are missing because
 * the forwarder repeats them.
 */
const IDS_BY_METHOD = new Map([
  row(produceService.Append, ({ producerId }) => ({ producers: [producerId] })),
  row(produceService.Produce, ({ batches }) => ({ producers: batches.map(({ batch }) => batch?.producerId ?? 0) })),
  row(transactionService.RegisterProducer, ({ namedProducerId }) => ({ producers: [namedProducerId] })),
  row(transactionService.AddProgress, ({ producerId, progress }) => ({ producers: [producerId], queues: queuesOf(progress) })),
  row(transactionService.Transact, ({ progress }) => ({ queues: queuesOf(progress) })),
  row(queueService.Settle, ({ results }) => ({ queues: results.map(({ token }) => queueOfToken(token)) })),
  row(queueService.Work, ({ open }) => (open === null ? {} : ofQueue(open))),
  row(queueService.WatchJobs, ofQueue),
  row(backupService.CaptureJobs, ofQueue),
  row(backupService.RestoreJobs, ofQueue),
  row(queuePeerService.Ask, ({ json }) => {
    const request = JSON.parse(json) as PeerRequest;
    return request.kind === "peek" || request.kind === "take" ? { queues: [request.group] } : {};
  }),
]);

/**
 * Delays a request, or a message of a stream, until this broker knows its ids, because another broker may have issued them a moment ago. The step must precede
 * authorization, which finds the names of queue groups and producers by these ids.
 */
export function awaitNamedIds(routing: Routing): CallStep {
  return (call) => {
    const idsOf = IDS_BY_METHOD.get(call.method);
    if (idsOf === undefined) return undefined;
    const wait = (request: unknown): Promise<void> | undefined => awaitAll(routing, idsOf(request), call.context);
    if (call.request !== undefined) return wait(call.request);
    call.beforeMessage = wait;
    return undefined;
  };
}

function awaitAll(routing: Routing, { queues = [], producers = [] }: NamedIds, context: CallContext): Promise<void> | undefined {
  // Only the first broker checks a producer id, only for users, and it needs the metadata only for an id without an owner.
  const checked = context.forwarded || context.caller.principal === undefined ? [] : producers.filter((id) => !hasOwner(id));
  return awaitIds(routing, { queueId: highest(queues), producerId: highest(checked) }, context);
}

const highest = (ids: readonly number[]): number => ids.reduce((max, id) => Math.max(max, id), 0);
