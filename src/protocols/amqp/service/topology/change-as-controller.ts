import { countdown, ownCall } from "../../../../base/call-context.js";
import type { AmqpCommand, AmqpOutcome } from "../../state/amqp-info.js";
import type { AmqpRouting } from "../amqp-routing.js";

/** The maximum time for which a new controller collects the names of temporary queues. */
const CLAIMS_MS_MAX = 4_000;

/** A stored queue must not get a name that the controller has granted to a temporary one. */
export function changeAsController({ amqp, amqpAdmin, clock }: AmqpRouting, command: AmqpCommand): Promise<AmqpOutcome> {
  const change = () => amqpAdmin.changeAmqp(command);
  return command.kind === "declare-amqp-queue" ? amqp.temporary.withFreeName(command.queue, ownCall(countdown(clock, CLAIMS_MS_MAX)), change) : change();
}
