import { hasOwner } from "../base/access/producer-owner.ts";
import type { CallContext } from "../base/call-context.ts";
import type { CallStep } from "../server/listener/grpc/active-call.ts";
import { awaitIds } from "../server/routing/issued-ids.ts";
import type { Lookup } from "../server/routing/needs.ts";
import type { Routing } from "../server/routing/routing.ts";
import type { ProgressMessage } from "../wire/generated/messages.ts";
import { queueOfToken } from "./queues/job-token.ts";

/** The ids in a request or in a message of a stream. Their fields are not checked yet. */
export interface NamedIds {
  readonly queues?: readonly number[];
  readonly producers?: readonly number[];
}

export const ofQueue = ({ queueId }: { readonly queueId: number }): NamedIds => ({ queues: [queueId] });

export const queuesOf = (progress: ProgressMessage | null): number[] =>
  progress === null ? [] : [...progress.jobs.map(({ queueId }) => queueId), ...progress.jobTokens.map(queueOfToken)];

/**
 * Delays a request, or a message of a stream, until this broker knows its ids, because another broker may have issued
 * them a moment ago. The step must precede authorization, which finds the names of queue groups and producers by these
 * ids.
 */
export function awaitNamedIds(
  routing: Routing,
  methods: ReadonlyMap<string, { readonly ids?: (request: never, lookup: Lookup) => NamedIds }>,
): CallStep {
  return (call) => {
    const idsOf = methods.get(call.method)?.ids;
    if (idsOf === undefined) return undefined;
    const wait = (request: unknown): Promise<void> | undefined =>
      awaitAll(routing, idsOf(request as never, routing), call.context);
    if (call.request !== undefined) return wait(call.request);
    call.beforeMessage = wait;
    return undefined;
  };
}

function awaitAll(
  routing: Routing,
  { queues = [], producers = [] }: NamedIds,
  context: CallContext,
): Promise<void> | undefined {
  // Only the first broker checks a producer id, only for users, and it needs the metadata only for an id without an
  // owner.
  const checked =
    context.forwarded || context.caller.principal === undefined ? [] : producers.filter((id) => !hasOwner(id));
  return awaitIds(routing, { queueId: highest(queues), producerId: highest(checked) }, context);
}

const highest = (ids: readonly number[]): number => ids.reduce((max, id) => Math.max(max, id), 0);
