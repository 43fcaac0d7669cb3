import { shown } from "../../base/shown.ts";
import { NamedPosition, type PositionMessage } from "../../wire/messages/messages.ts";
import { refuse } from "../options/option-checks.ts";

/**
 * A position in each partition of a topic: the first record that is kept, the end, or the first batch with a record at
 * or after the given time. If there is no such batch, a time means the end.
 */
export type TopicPosition = "earliest" | "latest" | Date | { readonly timestampMs: number };

/** @internal */
export const earliest: PositionMessage = { position: "named", named: NamedPosition.earliest };
/** @internal */
export const latest: PositionMessage = { position: "named", named: NamedPosition.latest };
/** @internal */
export const atOffset = (offset: number): PositionMessage => ({ position: "offset", offset });

/**
 * Converts a position to its protobuf message.
 *
 * @param option the name of the option, for the error message
 * @param fields the fields that are accepted if `position` is an object
 * @internal
 * @throws QuireError INVALID_SETTING, also for an invalid `Date`, which would otherwise become 1970 and select the
 *   earliest record
 */
export function toPositionMessage(
  option: string,
  position: TopicPosition | { readonly offset: number },
  fields: readonly ("timestampMs" | "offset")[] = ["timestampMs"],
): PositionMessage {
  if (position === "earliest" || position === "latest") return { position: "named", named: NamedPosition[position] };
  if (position instanceof Date) {
    if (Number.isNaN(position.getTime())) return refuse(option, `${option} is not a valid Date`);
    return { position: "timestampMs", timestampMs: Math.max(0, position.getTime()) };
  }
  const given: Readonly<Record<string, unknown>> = typeof position === "object" ? { ...position } : {};
  const field = fields.find((candidate) => candidate in given);
  if (field === undefined) {
    const objects = fields.map((accepted) => `{ ${accepted} }`).join(", ");
    return refuse(option, `${option} is ${shown(position)}; use one of "earliest", "latest", a Date, ${objects}`);
  }
  const value = given[field];
  if (!Number.isSafeInteger(value) || Number(value) < 0) {
    return refuse(`${option}.${field}`, `${option}.${field} is ${shown(value)}; use a whole number of 0 or more`);
  }
  return field === "offset"
    ? { position: "offset", offset: Number(value) }
    : { position: "timestampMs", timestampMs: Number(value) };
}
