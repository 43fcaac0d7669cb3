/** Brings requests about transactions to the broker in charge. Between brokers, they travel as JSON. */
import { unreachable } from "../../base/assert.js";
import { type CallContext, countdown, ownCall } from "../../base/call-context.js";
import { QuireError, type Reason, toQuireError } from "../../base/errors.js";
import type { NodeId } from "../../base/ids.js";
import { leaderUnknown } from "../../base/refusals.js";
import type { AskLeaders, RequestKind, TransactionAnswer, TransactionReport, TransactionRequest } from "../../broker/transactions/transactions-port.js";
import type { Routing } from "../routing.js";
import { createCoordinators } from "./coordinators.js";

export type TransactionPeerRequest =
  /** For the leader of these partitions. The answer has an `Outcome` for each. */
  | { readonly kind: "partitions"; readonly requests: readonly TransactionRequest[] }
  /** For the controller. */
  | { readonly kind: "create-coordinators" }
  /** For any broker, about the partitions that it leads. */
  | { readonly kind: "report" };

type Outcome =
  | { readonly answer: unknown }
  | { readonly error: { readonly reason: Reason; readonly message: string; readonly details: QuireError["details"] } };

type Asked<Kind extends RequestKind> = TransactionRequest<Kind> & { readonly kind: Kind };

/** The number of requests in one call. With 1,000 jobs in each, they still fit into a message between brokers. */
const REQUESTS_PER_CALL = 250;
/** The time limit of the requests that a broker makes for itself. It is short, because a broker that does not answer is soon replaced. */
const OWN_CALL_MS = 1_000;

/** Answers a request of another broker. */
export async function answerTransactionPeer(routing: Routing, request: TransactionPeerRequest): Promise<readonly Outcome[] | TransactionReport | null> {
  switch (request.kind) {
    case "partitions":
      return await Promise.all(request.requests.map((each) => routing.transactions.answer(each).then((answer) => ({ answer }), toOutcome)));
    case "create-coordinators":
      return await createCoordinators(routing);
    case "report":
      return routing.transactions.report();
    default:
      return unreachable(request);
  }
}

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
export function askLeaders<Kind extends RequestKind>(
  routing: Routing,
  requests: readonly Asked<Kind>[],
  context: CallContext,
): Promise<TransactionAnswer<Kind> | QuireError>[] {
  const { view, forwarder, transactions } = routing;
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
      const asked = some.map((at) => requests[at] as TransactionRequest);
      const call = forwarder.broker(leader, context)?.askTransactions({ kind: "partitions", requests: asked });
      const outcomes = (call ?? Promise.reject(leaderUnknown(view.self, "a partition of the transaction"))) as Promise<readonly Outcome[]>;
      some.forEach((at, n) => {
        answers[at] = outcomes.then((all) => fromOutcome(all[n] as Outcome), toQuireError);
      });
    }
  }
  return answers as Promise<TransactionAnswer<Kind> | QuireError>[];
}

/** Lets the participants and coordinators of this broker reach each other and those of other brokers. */
export const ownAskLeaders =
  (routing: () => Routing): AskLeaders =>
  (requests) =>
    requests.length === 0 ? [] : askLeaders(routing(), requests, ownCall(countdown(routing().clock, OWN_CALL_MS)));

function toRefusal(thrown: unknown): QuireError {
  if (thrown instanceof QuireError) return thrown;
  throw thrown;
}

function toOutcome(thrown: unknown): Outcome {
  const { reason, message, details } = toRefusal(thrown);
  return { error: { reason, message, details } };
}

const fromOutcome = (outcome: Outcome): unknown =>
  "error" in outcome ? new QuireError(outcome.error.reason, outcome.error.message, outcome.error) : outcome.answer;
