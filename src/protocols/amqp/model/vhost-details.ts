/** The description, tags and limits of a virtual host, and the names that RabbitMQ has for limits. */
import { shown } from "../../../base/shown.ts";
import { amqpLimits } from "./amqp-limits.ts";
import { preconditionFailed } from "./amqp-refusals.ts";
import type { VhostDetails } from "./topology.ts";

export const VHOST_LIMITS = ["max-connections", "max-queues"] as const;
export const USER_LIMITS = ["max-connections", "max-channels"] as const;

/** By RabbitMQ's names. In a change, a negative value removes the limit. */
export type NamedLimits = Readonly<
  Partial<Record<(typeof VHOST_LIMITS)[number] | (typeof USER_LIMITS)[number], number>>
>;

export const NO_DETAILS = { description: "", tags: "", maxConnections: -1, maxQueues: -1 } as const;
const FIELDS = Object.keys(NO_DETAILS) as (keyof VhostDetails)[];

const detailsWhere = (from: VhostDetails, holds: (field: keyof VhostDetails) => boolean): VhostDetails =>
  Object.fromEntries(
    FIELDS.flatMap((field) => (from[field] !== undefined && holds(field) ? [[field, from[field]]] : [])),
  );

/** Returns the details of a declaration, without other fields of the object. */
export const givenDetails = (from: VhostDetails): VhostDetails => detailsWhere(from, () => true);

/** Also leaves out the values that remove a detail. */
export const detailsIn = (from: VhostDetails): VhostDetails =>
  detailsWhere(from, (field) => from[field] !== NO_DETAILS[field]);

export const hasDetails = (from: VhostDetails): boolean => Object.keys(detailsIn(from)).length > 0;

/** Returns those of the given details that differ from the present ones. */
export const changedDetails = (present: VhostDetails, given: VhostDetails): VhostDetails =>
  detailsWhere(given, (field) => given[field] !== (present[field] ?? NO_DETAILS[field]));

export const limitsOfDetails = ({ maxConnections, maxQueues }: VhostDetails): NamedLimits => ({
  ...(maxConnections !== undefined && { "max-connections": maxConnections }),
  ...(maxQueues !== undefined && { "max-queues": maxQueues }),
});

export const detailsOfLimits = (limits: NamedLimits): VhostDetails => ({
  maxConnections: limits["max-connections"],
  maxQueues: limits["max-queues"],
});

/** @throws QuireError PRECONDITION_FAILED */
export function checkDetails({ description = "", tags = "", maxConnections = 0, maxQueues = 0 }: VhostDetails): void {
  const { descriptionBytes, nameBytes } = amqpLimits;
  if (Buffer.byteLength(description) > descriptionBytes || Buffer.byteLength(tags) > nameBytes)
    throw preconditionFailed(
      `a virtual host has at most ${descriptionBytes} bytes of description and ${nameBytes} of tags`,
    );
  const invalid = [maxConnections, maxQueues].find((limit) => !Number.isSafeInteger(limit) || limit < -1);
  if (invalid !== undefined)
    throw preconditionFailed(`a limit is ${shown(invalid)}; use a whole number, or -1 for none`);
}
