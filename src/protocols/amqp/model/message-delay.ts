import { queueLimits } from "../../../base/limits.ts";
import { fieldOf, integerOf } from "./field-table.ts";
import type { AmqpMessage } from "./message.ts";

/**
 * Returns the header `x-delay` in milliseconds, or 0. Like RabbitMQ's plugin, this accepts floats and digits in a
 * string, and ignores other values.
 */
export function delayMsOf({ properties }: AmqpMessage): number {
  const field = fieldOf(properties.headers, "x-delay");
  const given =
    field?.type === "S" || field?.type === "f" || field?.type === "d"
      ? Number(field.value.toString())
      : (integerOf(field) ?? 0);
  return given > 0 ? Math.min(Math.trunc(given), queueLimits.delayMs) : 0;
}
