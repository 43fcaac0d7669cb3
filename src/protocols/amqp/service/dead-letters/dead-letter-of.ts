/** Turns a message into its dead letter, with the headers of https://www.rabbitmq.com/docs/dlx. Pure. */
import type { DeathReason } from "../../model/death-reason.ts";
import {
  type Field,
  type FieldTable,
  type FieldValue,
  fieldOf,
  integerOf,
  longField,
  stringOf,
  textField,
  withField,
} from "../../model/field-table.ts";
import type { AmqpMessage } from "../../model/message.ts";
import { copiesOf, keysIn } from "../../model/routing-keys.ts";

export interface Death {
  readonly queue: string;
  readonly reason: DeathReason;
  readonly timeMs: number;
  /** The dead-letter exchange and routing key of the queue. */
  readonly exchange: string;
  readonly routingKey: string | undefined;
}

export function deadLetterOf(message: AmqpMessage, death: Death): AmqpMessage {
  const { expiration: _nowInTheEntry, ...properties } = message.properties;
  const earlier = deathsOf(message);
  const same = earlier.find(
    (entry) => textIn(entry, "queue") === death.queue && textIn(entry, "reason") === death.reason,
  );
  const newest = same === undefined ? newEntry(message, death) : withField(same, "count", longField(nextCount(same)));
  const entries = [newest, ...earlier.filter((entry) => entry !== same)];
  const summary = (which: "first" | "last"): Field[] => [
    [`x-${which}-death-exchange`, textField(message.exchange)],
    [`x-${which}-death-queue`, textField(death.queue)],
    [`x-${which}-death-reason`, textField(death.reason)],
  ];
  const added: Field[] = [
    ["x-death", { type: "A", value: entries.map((value) => ({ type: "F", value })) }],
    ...(earlier.length === 0 ? summary("first") : []),
    ...summary("last"),
  ];
  const isKept = ([name]: Field): boolean => !added.some((field) => field[0] === name);
  // A letter keeps the keys of `CC` and `BCC`. A dead-letter routing key replaces all keys, but the header `CC` stays.
  const copies = death.routingKey === undefined ? message.copies : fieldOf(properties.headers, "CC") && [];
  return {
    exchange: death.exchange,
    routingKey: death.routingKey ?? message.routingKey,
    properties: { ...properties, headers: [...(properties.headers ?? []).filter(isKept), ...added] },
    body: message.body,
    isDeadLetter: true,
    ...(message.hasCrossed === true && { hasCrossed: true }),
    ...(copies && { copies }),
  };
}

/**
 * Returns the queues in which the dead letter has died since a client last rejected it. The letter enters none of them,
 * because it could circle there for ever. Its other targets still get it.
 */
export function queuesOfCycle(letter: AmqpMessage): Set<string | undefined> {
  const deaths = deathsOf(letter);
  const rejection = deaths.findIndex((entry) => textIn(entry, "reason") === "rejected");
  return new Set((rejection < 0 ? deaths : deaths.slice(0, rejection)).map((entry) => textIn(entry, "queue")));
}

export const queuesOfDeaths = (letter: AmqpMessage): string[] =>
  deathsOf(letter).flatMap((entry) => textIn(entry, "queue") ?? []);

/**
 * Ignores the `x-death` of a message that a client has published, like RabbitMQ 4. A retry that copies its headers
 * would otherwise look like a cycle.
 */
function deathsOf({ isDeadLetter, properties }: AmqpMessage): FieldTable[] {
  const entries = isDeadLetter === true ? itemsOf(fieldOf(properties.headers, "x-death")) : [];
  return entries.flatMap((entry) => (entry.type === "F" ? [entry.value] : []));
}

/** A client of another protocol can write any count, and the result must fit into 64 bits. */
const nextCount = (entry: FieldTable): number =>
  Math.min((integerOf(fieldOf(entry, "count")) ?? 0) + 1, Number.MAX_SAFE_INTEGER);

function newEntry(message: AmqpMessage, { queue, reason, timeMs }: Death): FieldTable {
  const { exchange, routingKey } = message;
  const { expiration } = message.properties;
  const entry: FieldTable = [
    ["count", longField(1)],
    ["reason", textField(reason)],
    ["queue", textField(queue)],
    ["time", { type: "T", value: BigInt(Math.floor(timeMs / 1_000)) }],
    ["exchange", textField(exchange)],
    ["routing-keys", { type: "A", value: [routingKey, ...keysIn(copiesOf(message), "CC")].map(textField) }],
  ];
  return expiration === undefined ? entry : [["original-expiration", textField(expiration)], ...entry];
}

const itemsOf = (field: FieldValue | undefined): readonly FieldValue[] => (field?.type === "A" ? field.value : []);

const textIn = (table: FieldTable, name: string): string | undefined => stringOf(fieldOf(table, name));
