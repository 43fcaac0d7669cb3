import { describeObject, preconditionFailed } from "./amqp-refusals.ts";
import { checkWeight, hashedBytesOf } from "./consistent-hash.ts";
import { checkSameArguments, checkSameProperty, shownField, typeNameOf } from "./equivalence.ts";
import { fieldOf, stringOf } from "./field-table.ts";
import { ALTERNATE_EXCHANGE } from "./policy-definition.ts";
import { checkArgumentsSize } from "./queue-rules.ts";
import { type BindingSpec, EXCHANGE_TYPES, type ExchangeSpec, type ExchangeType } from "./topology.ts";

export type RoutingType = Exclude<ExchangeType, "x-delayed-message">;

const DELAYED_TYPE = "x-delayed-type";
const MATCH_MODES = ["all", "any", "all-with-x", "any-with-x"];

/** @throws QuireError PRECONDITION_FAILED */
export function exchangeTypeOf(text: string): ExchangeType {
  const type = EXCHANGE_TYPES.find((each) => each === text);
  if (type === undefined)
    throw preconditionFailed(`unknown exchange type '${text}'; use one of ${EXCHANGE_TYPES.join(", ")}`);
  return type;
}

/**
 * Returns the type by which the exchange routes.
 *
 * @throws QuireError PRECONDITION_FAILED, but never for an exchange that was declared
 */
export function routingTypeOf(spec: ExchangeSpec): RoutingType {
  const named = spec.type === "x-delayed-message" ? stringOf(fieldOf(spec.arguments, DELAYED_TYPE)) : spec.type;
  const type = EXCHANGE_TYPES.find((each) => each === named);
  if (type !== undefined && type !== "x-delayed-message") return type;
  throw preconditionFailed(`Invalid argument, '${DELAYED_TYPE}' must be an existing exchange type`, spec);
}

/** Whether the exchange routes by a consistent hash. @throws like `routingTypeOf` */
export const isHashing = (spec: ExchangeSpec): boolean => routingTypeOf(spec) === "x-consistent-hash";

/** Checks the declaration of an exchange that does not exist yet. @throws QuireError PRECONDITION_FAILED */
export function checkExchangeSpec(spec: ExchangeSpec): void {
  checkArgumentsSize(spec.arguments, spec);
  if (isHashing(spec)) hashedBytesOf(spec);
  const alternate = fieldOf(spec.arguments, ALTERNATE_EXCHANGE);
  if (alternate === undefined || alternate.type === "S") return;
  throw preconditionFailed(
    `invalid type '${typeNameOf(alternate)}' for arg '${ALTERNATE_EXCHANGE}' in ${describeObject("exchange", spec)}`,
    spec,
  );
}

/** @throws QuireError PRECONDITION_FAILED */
export function checkSameExchange(current: ExchangeSpec, received: ExchangeSpec): void {
  checkSameProperty("exchange", current, "type", { received: received.type, current: current.type });
  checkSameProperty("exchange", current, "durable", { received: received.durable, current: current.durable });
  checkSameProperty("exchange", current, "auto_delete", { received: received.autoDelete, current: current.autoDelete });
  checkSameProperty("exchange", current, "internal", { received: received.internal, current: current.internal });
  const names = current.type === "x-delayed-message" ? [ALTERNATE_EXCHANGE, DELAYED_TYPE] : [ALTERNATE_EXCHANGE];
  checkSameArguments("exchange", current, names, { received: received.arguments, current: current.arguments });
}

/** @throws QuireError PRECONDITION_FAILED */
export function checkBinding(source: ExchangeSpec, { routingKey, arguments: table }: BindingSpec): void {
  if (isHashing(source)) checkWeight(source, routingKey);
  checkArgumentsSize(table, source);
  const mode = routingTypeOf(source) === "headers" ? fieldOf(table, "x-match") : undefined;
  if (mode === undefined || MATCH_MODES.includes(stringOf(mode) ?? "")) return;
  const problem =
    mode.type === "S"
      ? `value ${shownField(mode)}; expected ${MATCH_MODES.join(", ")}`
      : `type ${typeNameOf(mode)}; expected longstr`;
  throw preconditionFailed(`Invalid x-match field ${problem}`, source);
}
