/** Reads single values in the JSON of operators. Each function throws INVALID_FIELD. */
import { QuireError } from "../../../base/errors.ts";
import { amqpLimits } from "./amqp-limits.ts";

export const invalidField = (problem: string): QuireError => new QuireError("INVALID_FIELD", problem);

export function shortText(field: string, value: unknown): string {
  if (typeof value === "string" && Buffer.byteLength(value) <= amqpLimits.nameBytes) return value;
  throw invalidField(`${field} must be a text of at most ${amqpLimits.nameBytes} bytes`);
}

/** rabbitmqadmin sends numbers as texts. */
export function wholeNumber(field: string, value: unknown, min: number, max: number): number {
  const number = typeof value === "string" && value !== "" ? Number(value) : value;
  if (typeof number === "number" && Number.isInteger(number) && number >= min && number <= max) return number;
  throw invalidField(`${field} must be a whole number from ${min} to ${max}`);
}

/** Erlang writes an empty object as an empty list. */
export function objectOf(field: string, value: unknown): Readonly<Record<string, unknown>> {
  if (value === undefined || value === null) return {};
  if (typeof value !== "object" || (Array.isArray(value) && value.length > 0))
    throw invalidField(`${field} must be an object`);
  return value as Record<string, unknown>;
}
