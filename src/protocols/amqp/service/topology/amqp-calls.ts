/** The requests about AMQP's objects that brokers send the controller. */

import { type CallContext, countdown, ownCall } from "../../../../base/call-context.js";
import { AMQP_LEVEL, LEASE_HOLDERS_LEVEL } from "../../../../base/feature-level.js";
import type { NodeId } from "../../../../base/ids.js";
import { onCluster } from "../../../../server/routing/needs.js";
import { amqpNotEnabled } from "../../model/amqp-refusals.js";
import type { AmqpCommand, AmqpOutcome } from "../../state/amqp-info.js";
import type { AmqpRouting } from "../amqp-routing.js";
import { LeaseHolders } from "./lease-holders.js";

export interface AmqpCalls {
  change(request: { readonly command: AmqpCommand }, call: CallContext): Promise<AmqpOutcome>;
  /** These two are the methods of `LeaseHolders`. */
  version(request: { readonly holder?: NodeId }, call: CallContext): Promise<number>;
  leases(request: { readonly holders: readonly NodeId[] }, call: CallContext): Promise<number>;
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
      featureLevel: AMQP_LEVEL,
      notEnabled: amqpNotEnabled,
      writes: true,
      needs: () => [onCluster("alter")],
      answer: ({ command }) => changeAsController(routing, command),
    }),
    version: peers.define({
      kind: "amqp-version",
      ...describes,
      featureLevel: AMQP_LEVEL,
      answer: ({ holder }) => leaseHolders.grant(holder),
    }),
    leases: peers.define({
      kind: "amqp-leases",
      ...describes,
      featureLevel: LEASE_HOLDERS_LEVEL,
      answer: ({ holders }) => leaseHolders.remainingMs(holders),
    }),
  };
}

/** A stored queue must not get a name that the controller has granted to a temporary one. */
function changeAsController({ amqp, amqpAdmin, clock }: AmqpRouting, command: AmqpCommand): Promise<AmqpOutcome> {
  const change = () => amqpAdmin.changeAmqp(command);
  return command.kind === "declare-amqp-queue"
    ? amqp.temporary.withFreeName(command.queue, ownCall(countdown(clock, CLAIMS_MS_MAX)), change)
    : change();
}
