/** The requests between brokers about AMQP's stored objects. */

import { type CallContext, countdown, ownCall } from "../../../../base/call-context.ts";
import type { NodeId } from "../../../../base/ids.ts";
import { BROKER_WAIT_MS_MAX } from "../../../../server/routing/await-brokers.ts";
import { awaitView } from "../../../../server/routing/await-view.ts";
import { onCluster } from "../../../../server/routing/needs.ts";
import type { AskBroker } from "../../../../server/routing/peers/peer-call.ts";
import type { AmqpCommand, AmqpOutcome } from "../../state/amqp-info.ts";
import type { AmqpRouting } from "../amqp-routing.ts";
import { LeaseHolders } from "./lease-holders.ts";

export interface AmqpCalls {
  change(request: { readonly command: AmqpCommand }, call: CallContext): Promise<AmqpOutcome>;
  /** These two are the methods of `LeaseHolders`. */
  version(request: { readonly holder: NodeId }, call: CallContext): Promise<number>;
  leases(request: { readonly holders: readonly NodeId[] }, call: CallContext): Promise<number>;
  /** Resolves when a broker has applied this version, or has waited for `BROKER_WAIT_MS_MAX`. */
  awaitVersion: AskBroker<{ readonly version: number }, void>;
}

/** The maximum time for which a new controller collects the names of temporary queues. */
const CLAIMS_MS_MAX = 4_000;

export function defineAmqpCalls(routing: AmqpRouting): AmqpCalls {
  const { peers } = routing;
  const leaseHolders = new LeaseHolders(routing);
  const describes = { to: "controller", writes: false, needs: () => [onCluster("describe")] } as const;
  return {
    change: peers.define({
      kind: "change-amqp",
      to: "controller",
      writes: true,
      isFrequent: true,
      needs: () => [onCluster("alter")],
      answer: ({ command }) => changeAsController(routing, command),
    }),
    version: peers.define({
      kind: "amqp-version",
      ...describes,
      isFrequent: true,
      answer: ({ holder }) => leaseHolders.grant(holder),
    }),
    leases: peers.define({
      kind: "amqp-leases",
      ...describes,
      answer: ({ holders }) => leaseHolders.remainingMs(holders),
    }),
    awaitVersion: peers.defineForBrokers({
      kind: "await-amqp-version",
      writes: false,
      isFrequent: true,
      needs: describes.needs,
      async answer({ version }, { signal }) {
        const isApplied = (): boolean => routing.view.sectionVersion("amqp") >= version;
        if (!isApplied()) await awaitView(routing, BROKER_WAIT_MS_MAX, signal, isApplied);
      },
    }),
  };
}

/**
 * Applies a change, and reserves the name of a new queue meanwhile. A stored queue must not get a name that the
 * controller has granted to a temporary one.
 */
function changeAsController({ amqp, amqpAdmin, clock }: AmqpRouting, command: AmqpCommand): Promise<AmqpOutcome> {
  const change = () => amqpAdmin.changeAmqp(command);
  return command.kind === "declare-amqp-queue"
    ? amqp.temporary.withFreeName(command.queue, ownCall(countdown(clock, CLAIMS_MS_MAX)), change)
    : change();
}
