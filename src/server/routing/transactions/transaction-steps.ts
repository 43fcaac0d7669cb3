/** The steps of a transaction, through any broker. */

import type { CallContext } from "../../../base/call-context.ts";
import type { QuireError } from "../../../base/errors.ts";
import type { Term } from "../../../base/ids.ts";
import { COORDINATOR_TOPIC, coordinatorOf } from "../../../base/topics/coordinator-topic.ts";
import type { Ending, NamedInstance, Registration } from "../../../core/broker/transactions/transactions-port.ts";
import type { ProducerInfo } from "../../../core/cluster/view.ts";
import type { Routing } from "../routing.ts";
import { askLeader } from "./ask-leaders.ts";
import { ensureCoordinators } from "./coordinators.ts";

/** Provides unused producer ids. */
export interface IdSource {
  take(owner: string | undefined): Promise<ProducerInfo>;
  takeFor(coordinator: number, owner: string | undefined): Promise<number>;
}

/**
 * Returns a new producer id for transactions. A producer with a name gets the coordinator of the name's id, where the
 * next instance fences it.
 */
export async function registerProducer(
  routing: Routing,
  ids: IdSource,
  wanted: Omit<Registration, "producerId">,
  context: CallContext,
): Promise<number> {
  await ensureCoordinators(routing, context);
  const { named, owner } = wanted;
  const producerId =
    named === undefined
      ? (await ids.take(owner)).producerId
      : await ids.takeFor(coordinatorOf(named.producerId).partition, owner);
  await askLeader(routing, { kind: "register", ...coordinatorOf(producerId), ...wanted, producerId }, context);
  return producerId;
}

/**
 * Fences the transactions of the earlier instances of a name. Must be called on a broker whose cluster metadata
 * contains the new instance. If that metadata has no coordinators, all later ones know the instance from the start.
 */
export async function fenceEarlier(
  routing: Routing,
  { producerId, epoch }: NamedInstance,
  context: CallContext,
): Promise<void> {
  if (epoch === 0 || routing.view.topic(COORDINATOR_TOPIC) === undefined) return;
  await askLeader(
    routing,
    { kind: "fence", ...coordinatorOf(producerId), producerId, epoch },
    { ...context, forwarded: false },
  );
}

/** @throws QuireError as `Coordinator.end`. After other errors, the outcome is unknown */
export async function endTransaction(
  routing: Routing,
  ending: Ending,
  context: CallContext,
): Promise<{ readonly committed: boolean; readonly term: Term }> {
  await ensureCoordinators(routing, context);
  const { producerId, epoch, commit } = ending;
  return await askLeader(
    routing,
    {
      kind: "end",
      ...coordinatorOf(producerId),
      producerId,
      epoch,
      commit,
      user: ending.user,
      participants: [...new Set(ending.participants)],
    },
    context,
  );
}

/** Whether an error of a commit proves that the transaction is aborted. */
export const isCommitRefused = ({ reason }: QuireError): boolean =>
  reason === "TRANSACTION_ABORTED" || reason === "PRODUCER_FENCED";
