/** Brings requests about transactions to the broker in charge. Between brokers, they travel as JSON. */

import { unreachable } from "../../../base/assert.js";
import type { CallContext } from "../../../base/call-context.js";
import { QuireError, toQuireError } from "../../../base/errors.js";
import type { NodeId } from "../../../base/ids.js";
import { leaderUnknown } from "../../../base/refusals.js";
import type { AskLeaders, RequestKind, TransactionAnswer, TransactionReport, TransactionRequest } from "../../../core/broker/transactions/transactions-port.js";
import { answerKafkaGroupPeer, type KafkaGroupRequest } from "../../../protocols/kafka/service/group-requests.js";
import { answerHalfRequest, type HalfAnswer, type HalfRequest } from "../../../protocols/rocketmq/service/half-requests.js";
import { createInternalTopic } from "../internal-topics.js";
import { fromOutcome, type Outcome, toOutcome, toRefusal } from "../peer-outcome.js";
import type { Routing } from "../routing.js";

export type TransactionPeerRequest =
  /** For the leader of these partitions. The answer has an `Outcome` for each. */
  | { readonly kind: "partitions"; readonly requests: readonly TransactionRequest[] }
  /** For the controller. */
  | { readonly kind: "create-coordinators" }
  /** For the controller. Requires feature level 7. */
  | { readonly kind: "create-group-coordinators" }
  /** For the controller. Requires feature level 9. */
  | { readonly kind: "create-mqtt-coordinators" }
  /** For the leader of these partitions. Requires feature level 7. The answer has an `Outcome` for each. */
  | { readonly kind: "kafka-groups"; readonly requests: readonly KafkaGroupRequest[] }
  /** Requires feature level 9. */
  | { readonly kind: "half-messages"; readonly request: HalfRequest }
  /** For any broker, about the partitions that it leads. */
  | { readonly kind: "report" };

type Asked<Kind extends RequestKind> = TransactionRequest<Kind> & { readonly kind: Kind };
type Answers<Kind extends RequestKind> = Promise<TransactionAnswer<Kind> | QuireError>[];

/** The number of requests in one call. With 1,000 jobs in each, they still fit into a message between brokers. */
const REQUESTS_PER_CALL = 250;
/** The time limit of the requests that a broker makes for itself. It is short, because a broker that does not answer is soon replaced. */
const OWN_CALL_MS = 1_000;

/** Answers a request of another broker. */
export async function answerTransactionPeer(routing: Routing, request: TransactionPeerRequest): Promise<readonly Outcome[] | TransactionReport | HalfAnswer> {
  switch (request.kind) {
    case "partitions":
      return await answerEach(routing, request.requests);
    case "create-coordinators":
    case "create-group-coordinators":
    case "create-mqtt-coordinators":
      return await createInternalTopic(routing, request.kind);
    case "kafka-groups":
      return await answerKafkaGroupPeer(routing, request.requests);
    case "half-messages":
      return await answerHalfRequest(routing, request.request);
    case "report":
      return routing.transactions.report();
    default:
      return unreachable(request);
  }
}

export const answerEach = ({ transactions }: Routing, requests: readonly TransactionRequest[]): Promise<readonly Outcome[]> =>
  Promise.all(requests.map((each) => transactions.answer(each).then((answer) => ({ answer }), toOutcome)));

/** Sends a request to the leader of its partition, and waits briefly for a leader if there is none. */
export function askLeader<Kind extends RequestKind>(routing: Routing, request: Asked<Kind>, context: CallContext): Promise<TransactionAnswer<Kind>> {
  return routing.forwarder.run(context, {
    to: request,
    // Every request can be repeated.
    writes: false,
    local: () => routing.transactions.answer(request as TransactionRequest),
    remote: async (broker) => {
      const [outcome] = (await broker.askTransactions({ kind: "partitions", requests: [request as TransactionRequest] })) as [Outcome];
      const answer = fromOutcome(outcome);
      if (answer instanceof QuireError) throw answer;
      return answer;
    },
  }) as Promise<TransactionAnswer<Kind>>;
}

/** See `AskLeaders`. */
export function askLeaders<Kind extends RequestKind>(routing: Routing, requests: readonly Asked<Kind>[], context: CallContext): Answers<Kind> {
  return askThrough(routing, requests, async (leader, some) => {
    const broker = routing.forwarder.broker(leader, context);
    if (broker === undefined) throw leaderUnknown(routing.view.self, "a partition of the transaction");
    return (await broker.askTransactions({ kind: "partitions", requests: some })) as readonly Outcome[];
  });
}

/** Lets the participants and coordinators of this broker reach each other, and those of other brokers through `links`. Their requests are small. */
export const ownAskLeaders =
  (routing: () => Routing, links: { call(to: NodeId, requests: readonly TransactionRequest[], timeoutMs: number): Promise<readonly Outcome[]> }): AskLeaders =>
  (requests) =>
    askThrough(routing(), requests, (leader, some) => links.call(leader, some, OWN_CALL_MS));

function askThrough<Kind extends RequestKind>(
  { view, transactions }: Routing,
  requests: readonly Asked<Kind>[],
  send: (leader: NodeId, some: readonly TransactionRequest[]) => Promise<readonly Outcome[]>,
): Answers<Kind> {
  const answers: Promise<unknown>[] = [];
  const remote = new Map<NodeId, number[]>();
  requests.forEach((request, at) => {
    const partition = view.partition(request);
    const leader = (partition && view.leader(partition.replicaSetId)?.nodeId) ?? view.self;
    if (leader === view.self) answers[at] = transactions.answer(request as TransactionRequest).catch(toRefusal);
    else if (remote.get(leader)?.push(at) === undefined) remote.set(leader, [at]);
  });
  for (const [leader, positions] of remote) {
    while (positions.length > 0) {
      const some = positions.splice(0, REQUESTS_PER_CALL);
      const outcomes = send(
        leader,
        some.map((at) => requests[at] as TransactionRequest),
      );
      some.forEach((at, n) => {
        answers[at] = outcomes.then((all) => fromOutcome(all[n] as Outcome), toQuireError);
      });
    }
  }
  return answers as Answers<Kind>;
}
