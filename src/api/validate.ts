/**
 * Checks of request fields. `field` is the name of the field in the `.proto` file. A check throws INVALID_FIELD, unless
 * its comment names another reason.
 */

import { QuireError, type Reason } from "../base/errors.ts";
import { compileFilter, type RecordMatcher } from "../base/filters/compile-filter.ts";
import { normalFilter } from "../base/filters/filter.ts";
import { type NodeId, nodeId, type Offset, offset } from "../base/ids.ts";
import { limits } from "../base/limits.ts";
import { checkGroupName, checkProducerName, checkQueueGroupName, checkTopicName } from "../base/names.ts";
import { Acks, type AcksName } from "../base/records/record-batch.ts";
import type { Position } from "../core/broker/data-plane-port.ts";
import type { FilterMessage } from "../wire/messages/messages.ts";
import { NamedPosition, type PositionMessage } from "../wire/messages/messages.ts";

export function refuseField(field: string, problem: string, remedy: string, reason: Reason = "INVALID_FIELD"): never {
  throw new QuireError(reason, `${field} ${problem}; ${remedy}`, {
    details: { field },
    fields: [{ field, description: `${problem}; ${remedy}` }],
  });
}

/** Checks that `value` is a whole number from `min` to `max`. */
export function integer(value: number, field: string, min: number, max: number): number {
  if (!Number.isSafeInteger(value) || value < min || value > max)
    refuseField(field, `is ${value}`, `it must be a whole number from ${min} to ${max}`);
  return value;
}

/** Like `integer`, but returns `otherwise` for 0, which is the value of a field that was not sent. */
export function integerOr(value: number, field: string, min: number, max: number, otherwise: number): number {
  return value === 0 ? otherwise : integer(value, field, min, max);
}

/** @throws QuireError INVALID_NAME */
export const topicName = (name: string, field: string): string => checkedName(name, field, checkTopicName);

/** @throws QuireError INVALID_NAME */
export const producerName = (name: string, field: string): string => checkedName(name, field, checkProducerName);

/** @throws QuireError INVALID_NAME */
export const groupName = (name: string, field: string): string => checkedName(name, field, checkGroupName);

/** @throws QuireError INVALID_NAME */
export const queueGroupName = (name: string, field: string): string => checkedName(name, field, checkQueueGroupName);

const MEMBER_ID = /^[a-z0-9._-]+$/;

/** Checks a member id or an instance id, which the consumer chooses: 1 to 64 characters of `a-z 0-9 . _ -`. */
export function memberIdField(id: string, field: string): string {
  if (id.length > limits.memberIdLength || !MEMBER_ID.test(id)) {
    refuseField(
      field,
      `is ${JSON.stringify(id.slice(0, 100))}`,
      `use 1 to ${limits.memberIdLength} characters from a-z 0-9 . _ -, for example a random UUID`,
    );
  }
  return id;
}

function checkedName(name: string, field: string, check: (name: string) => void): string {
  try {
    check(name);
  } catch (thrown) {
    if (!(thrown instanceof QuireError)) throw thrown;
    throw new QuireError(thrown.reason, thrown.message, {
      details: { ...thrown.details, field },
      fields: thrown.fields.map(({ description }) => ({ field, description })),
    });
  }
  return name;
}

/** Checks the range of a partition number, but not whether the topic has this partition. */
export const oneOf = <Word extends string>(words: readonly Word[], text: string, field: string): Word =>
  words.find((word) => word === text) ??
  refuseField(field, `is ${JSON.stringify(text.slice(0, 150))}`, `use one of ${words.join(", ")}`);

export const partitionNumber = (value: number, field: string): number =>
  integer(value, field, 0, limits.partitionsPerTopic - 1);

export const offsetField = (value: number, field: string): Offset =>
  offset(integer(value, field, 0, Number.MAX_SAFE_INTEGER));

export const nodeIdField = (value: number, field: string): NodeId => nodeId(integer(value, field, 1, limits.nodeIdMax));

export function acksField(value: number, field: string): AcksName {
  switch (value) {
    case Acks.quorum:
      return "quorum";
    case Acks.leader:
      return "leader";
    case Acks.none:
      return "none";
    default:
      return refuseField(
        field,
        `is ${value}, which this broker does not know`,
        "use 0 (when W replicas have it on disk), 1 (leader) or 2 (none)",
      );
  }
}

export const timestampField = (value: number, field: string): number => integer(value, field, 0, limits.timestampMsMax);

export function positionField(message: PositionMessage | null, field: string): Position {
  switch (message?.position) {
    case "offset":
      return { kind: "offset", offset: offsetField(message.offset, `${field}.offset`) };
    case "timestampMs":
      return { kind: "timestamp", timestampMs: timestampField(message.timestampMs, `${field}.timestamp_ms`) };
    case "named":
      if (message.named === NamedPosition.earliest) return { kind: "earliest" };
      if (message.named === NamedPosition.latest || message.named === NamedPosition.unspecified)
        return { kind: "latest" };
      return refuseField(
        `${field}.named`,
        `is ${message.named}, which this broker does not know`,
        "use 1 (earliest) or 2 (latest)",
      );
    default:
      return refuseField(field, "is missing", "set one of offset, timestamp_ms and named");
  }
}

export function required<T>(value: T | null | undefined, field: string): T {
  return value ?? refuseField(field, "is missing", "set it");
}

/** Checks the number of items of a repeated field. */
export function count(items: readonly unknown[], field: string, min: number, max: number): void {
  if (items.length < min || items.length > max)
    refuseField(field, `has ${items.length} items`, `it must have ${min} to ${max}`);
}

/**
 * Returns the compiled filter of a request, or undefined if it has none.
 *
 * @throws QuireError INVALID_FIELD
 */
export function filterField(message: FilterMessage | null | undefined, field: string): RecordMatcher | undefined {
  const filter = normalFilter(message);
  return filter && compileFilter(filter, field);
}

/** Returns undefined for a batch whose partition was not chosen by keys. */
export const routedByField = (value: number): number | undefined =>
  value ? integer(value, "routed_by", 1, limits.partitionsPerTopic) : undefined;

/** Returns undefined for a client without a rack. */
export function rackField(rack: string | undefined, field: string): string | undefined {
  if (rack !== undefined && rack.length > limits.rackLength)
    refuseField(field, `has ${rack.length} characters`, `use at most ${limits.rackLength}`);
  return rack || undefined;
}
