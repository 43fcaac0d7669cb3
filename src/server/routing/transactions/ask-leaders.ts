/** Brings requests about transactions to the leaders of their partitions. */

import type { CallContext } from "../../../base/call-context.ts";
import { type QuireError, toQuireError, toRefusal } from "../../../base/errors.ts";
import type { NodeId } from "../../../base/ids.ts";
import { leaderUnknown } from "../../../base/refusals.ts";
import type {
  AskLeaders,
  RequestKind,
  TransactionAnswer,
  TransactionRequest,
} from "../../../core/broker/transactions/transactions-port.ts";
import { fromOutcome, type Outcome, toOutcome } from "../peer-outcome.ts";
import { otherBroker } from "../remote-broker.ts";
import type { Routing } from "../routing.ts";
import { REQUESTS_PER_CALL } from "./transaction-calls.ts";

type Asked<Kind extends RequestKind> = TransactionRequest<Kind> & { readonly kind: Kind };
type Answers<Kind extends RequestKind> = Promise<TransactionAnswer<Kind> | QuireError>[];

/**
 * The time limit of the requests that a broker makes for itself. It is short, because a broker that does not answer is
 * soon replaced.
 */
const OWN_CALL_MS = 1_000;

/** Answers the requests of `ownAskLeaders`. */
export const answerEach = (
  { transactions }: Routing,
  requests: readonly TransactionRequest[],
): Promise<readonly Outcome[]> =>
  Promise.all(requests.map((each) => transactions.answer(each).then((answer) => ({ answer }), toOutcome)));

/** Sends a request to the leader of its partition, and waits briefly for a leader if there is none. */
export function askLeader<Kind extends RequestKind>(
  routing: Routing,
  request: Asked<Kind>,
  context: CallContext,
): Promise<TransactionAnswer<Kind>> {
  return routing.transactionCalls.partitions.one(request as TransactionRequest, context) as Promise<
    TransactionAnswer<Kind>
  >;
}

/** See `AskLeaders`. */
export function askLeaders<Kind extends RequestKind>(
  routing: Routing,
  requests: readonly Asked<Kind>[],
  context: CallContext,
): Answers<Kind> {
  return askThrough(routing, requests, async (leader, some) => {
    if (otherBroker(routing.view, leader) === undefined)
      throw leaderUnknown(routing.view.self, "a partition of the transaction");
    return await routing.transactionCalls.partitions.at(leader, some, context);
  });
}

/**
 * Lets the participants and coordinators of this broker reach each other, and those of other brokers through `links`.
 * Their requests are small.
 */
export const ownAskLeaders =
  (
    routing: () => Routing,
    links: {
      call(to: NodeId, requests: readonly TransactionRequest[], timeoutMs: number): Promise<readonly Outcome[]>;
    },
  ): AskLeaders =>
  (requests) =>
    askThrough(routing(), requests, (leader, some) =>
      links.call(leader, some, OWN_CALL_MS).then((outcomes) => outcomes.map(fromOutcome)),
    );

function askThrough<Kind extends RequestKind>(
  { view, transactions }: Routing,
  requests: readonly Asked<Kind>[],
  send: (leader: NodeId, some: readonly TransactionRequest[]) => Promise<readonly unknown[]>,
): Answers<Kind> {
  const answers: Promise<unknown>[] = [];
  const remote = new Map<NodeId, number[]>();
  requests.forEach((request, at) => {
    const partition = view.partition(request);
    const leader = (partition && view.seekLeader(partition.replicaSetId)?.nodeId) ?? view.self;
    if (leader === view.self) answers[at] = transactions.answer(request as TransactionRequest).catch(toRefusal);
    else remote.getOrInsert(leader, []).push(at);
  });
  for (const [leader, positions] of remote) {
    while (positions.length > 0) {
      const some = positions.splice(0, REQUESTS_PER_CALL);
      const outcomes = send(
        leader,
        some.map((at) => requests[at] as TransactionRequest),
      );
      some.forEach((at, n) => {
        answers[at] = outcomes.then((all) => all[n], toQuireError);
      });
    }
  }
  return answers as Answers<Kind>;
}
