/** Finds the bindings of one exchange that match a message. Each type of exchange has its own index. */

import { SetsByKey } from "../../../../base/algorithms/sets-by-key.ts";
import { comparableOf } from "../../model/equivalence.ts";
import type { RoutingType } from "../../model/exchange-rules.ts";
import { type FieldTable, fieldOf, stringOf } from "../../model/field-table.ts";
import type { AmqpMessage } from "../../model/message.ts";
import type { ExchangeSpec } from "../../model/topology.ts";
import type { StoredBinding } from "../../state/amqp-info.ts";
import type { AmqpQueue } from "../amqp-queue.ts";
import { HashIndex } from "./hash-index.ts";
import { TopicTrie } from "./topic-trie.ts";

/** A stored binding, or that of a temporary queue. */
export interface Binding extends StoredBinding {
  readonly queue?: AmqpQueue;
}

type BindingTest = (binding: Binding) => boolean;

export interface BindingIndex {
  /** Both are idempotent. */
  add(binding: Binding): void;
  delete(binding: Binding): void;
  /**
   * Adds the bindings that may match to `found`, each once. If it returns a test, only those that pass it do. The
   * caller can run the test in slices.
   */
  match(keys: readonly string[], message: AmqpMessage, found: Binding[]): BindingTest | undefined;
  /** The cost of `match` beyond the bindings that it finds, counted in bindings. */
  readonly work?: number;
}

function directIndex(): BindingIndex {
  const byKey = new SetsByKey<string, Binding>();
  return {
    add: (binding) => byKey.add(binding.routingKey, binding),
    delete: (binding) => byKey.delete(binding.routingKey, binding),
    match(keys, _message, found) {
      for (const key of keys) for (const binding of byKey.get(key)) found.push(binding);
      return undefined;
    },
  };
}

function fanoutIndex(): BindingIndex {
  const all = new Set<Binding>();
  return {
    add: (binding) => all.add(binding),
    delete: (binding) => all.delete(binding),
    match(_keys, _message, found) {
      for (const binding of all) found.push(binding);
      return undefined;
    },
  };
}

function topicIndex(): BindingIndex {
  const trie = new TopicTrie<Binding>();
  return {
    add: (binding) => trie.add(binding.routingKey, binding),
    delete: (binding) => trie.delete(binding.routingKey, binding),
    match(keys, _message, found) {
      // Thousands of keys in `CC` could each match thousands of bindings.
      const matched = keys.length > 1 ? new Set<object>() : undefined;
      for (const key of keys) trie.match(key, found, matched);
      return undefined;
    },
  };
}

/** Returns the comparable value of a message's header, or undefined if the message lacks it. */
type HeaderValue = (name: string) => string | undefined;

function headersIndex(): BindingIndex {
  const tests = new Map<Binding, (value: HeaderValue) => boolean>();
  return {
    add: (binding) => tests.set(binding, headersTest(binding.arguments)),
    delete: (binding) => tests.delete(binding),
    match(_keys, { properties: { headers = [] } }, found) {
      const values = new Map(headers.toReversed().map(([name, field]) => [name, comparableOf(field)]));
      const value: HeaderValue = (name) => values.get(name);
      for (const binding of tests.keys()) found.push(binding);
      // A binding that is deleted during the walk still counts, because its successor is not in `found`.
      return (binding) => (tests.get(binding) ?? headersTest(binding.arguments))(value);
    },
  };
}

/** An argument without a value asks only that the header is present. */
function headersTest(table: FieldTable): (value: HeaderValue) => boolean {
  const mode = stringOf(fieldOf(table, "x-match")) ?? "all";
  const counted = table.filter(([name]) => (mode.endsWith("-with-x") ? name !== "x-match" : !name.startsWith("x-")));
  const wanted = counted.map(([name, field]) => ({
    name,
    comparable: field.type === "V" ? undefined : comparableOf(field),
  }));
  const quantifier = mode.startsWith("any") ? "some" : "every";
  return (value) =>
    wanted[quantifier](({ name, comparable }) =>
      comparable === undefined ? value(name) !== undefined : value(name) === comparable,
    );
}

export const CREATE_INDEX: Readonly<Record<RoutingType, (exchange: ExchangeSpec) => BindingIndex>> = {
  direct: directIndex,
  fanout: fanoutIndex,
  topic: topicIndex,
  headers: headersIndex,
  "x-consistent-hash": (exchange) => new HashIndex(exchange),
};
