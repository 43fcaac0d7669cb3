/** The steps that the requests of `TopologyAdmin` share. */

import { implied, type Permission } from "../../../../base/access/access.ts";
import type { CallContext } from "../../../../base/call-context.ts";
import { QuireError, toQuireError } from "../../../../base/errors.ts";
import { amqpLimits } from "../../model/amqp-limits.ts";
import { preconditionFailed, queueLocked, vhostNotFound } from "../../model/amqp-refusals.ts";
import { byteLengthOf } from "../../model/short-text.ts";
import type { AmqpName } from "../../model/topology.ts";
import type { AmqpCommand, AmqpOutcome } from "../../state/amqp-info.ts";
import type { AmqpQueue } from "../amqp-queue.ts";
import { REPLY_TO } from "../temporary/temporary-port.ts";
import type { TopologyCall } from "../topology-port.ts";
import type { KnownTopology } from "./known-topology.ts";

export const RESERVED_PREFIX = "amq.";

export const accessRefused = (message: string): QuireError => new QuireError("PERMISSION_DENIED", message);

/** Checks the permissions, and brings the view up to date, so that the request may be answered from it. */
export async function begin(
  known: KnownTopology,
  needed: readonly Permission[],
  { call }: TopologyCall,
): Promise<void> {
  await call.require(needed);
  await known.catchUp(call);
}

export function checkVhost(known: KnownTopology, { vhost }: Pick<AmqpName, "vhost">): void {
  if (!known.hasVhost(vhost)) throw vhostNotFound(vhost);
}

/** The protocol bounds what AMQP clients send, but not the requests of operators. */
export function checkShortText(what: string, text: string, bytesMin = 0): void {
  const bytes = byteLengthOf(text);
  if (bytes < bytesMin || bytes > amqpLimits.nameBytes)
    throw preconditionFailed(`${what} has ${bytes} bytes; use ${bytesMin} to ${amqpLimits.nameBytes}`);
}

export function checkNotReserved(kind: "queue" | "exchange", name: string): void {
  if (name.startsWith(RESERVED_PREFIX))
    throw accessRefused(`${kind} name '${name}' contains reserved prefix '${RESERVED_PREFIX}*'`);
}

export function checkOwner(queue: AmqpQueue, { connection }: TopologyCall): void {
  if (queue.ownerConnection !== undefined && queue.ownerConnection !== connection?.id) throw queueLocked(queue.spec);
}

/** A reply address counts as missing, because only publishers may use it. */
export async function lookUpQueue(
  known: KnownTopology,
  at: AmqpName,
  context: CallContext,
): Promise<AmqpQueue | undefined> {
  return (
    known.storedQueue(at) ?? (at.name.startsWith(REPLY_TO) ? undefined : await known.temporary.lookUp(at, context))
  );
}

/** Changes the stored objects, and writes the audit log. */
export async function change(known: KnownTopology, command: AmqpCommand, { call }: TopologyCall): Promise<AmqpOutcome> {
  const outcome = await known.changes.change(command, call).catch((thrown: unknown) => {
    call.auditChange(command, toQuireError(thrown).reason);
    throw thrown;
  });
  call.auditChange(command, "OK");
  await known.autoDelete.afterChange(outcome.version);
  return outcome;
}

/** The permission of a passive declaration. A denial refuses it with either setting. */
export const toInspect = ({ routing }: KnownTopology, describe: Permission): Permission =>
  routing.amqpConfig.passiveDeclareNeeds === "nothing" ? implied(describe) : describe;
