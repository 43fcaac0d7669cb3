/** Declarations in the virtual host `/`, with arguments as JSON. */
import type { AmqpMessage } from "../../../../src/protocols/amqp/model/message.ts";
import { tableOfJson } from "../../../../src/protocols/amqp/model/table-json.ts";
import type {
  AmqpName,
  AmqpQueueSpec,
  BindingSpec,
  ExchangeSpec,
  ExchangeType,
  PolicySpec,
} from "../../../../src/protocols/amqp/model/topology.ts";

export const at = (name: string): AmqpName => ({ vhost: "/", name });

export const queueSpec = (name: string, json: object = {}, change: Partial<AmqpQueueSpec> = {}): AmqpQueueSpec => ({
  ...{ ...at(name), durable: true, exclusive: false, autoDelete: false, arguments: tableOfJson(json) },
  ...change,
});

export const exchangeSpec = (
  name: string,
  type: ExchangeType = "fanout",
  json: object = {},
  change: Partial<ExchangeSpec> = {},
): ExchangeSpec => ({
  ...{ ...at(name), type, durable: true, autoDelete: false, internal: false, arguments: tableOfJson(json) },
  ...change,
});

export const toQueue = (source: string, destination: string, routingKey = "", json: object = {}): BindingSpec => ({
  ...{ vhost: "/", source, destination, routingKey },
  ...{ destinationType: "queue", arguments: tableOfJson(json) },
});

export const toExchange = (source: string, destination: string, routingKey = ""): BindingSpec => ({
  ...toQueue(source, destination, routingKey),
  destinationType: "exchange",
});

export const policySpec = (
  name: string,
  pattern: string,
  definition: PolicySpec["definition"],
  change: Partial<PolicySpec> = {},
): PolicySpec => ({
  ...{ ...at(name), pattern, definition, priority: 0 },
  applyTo: "all",
  ...change,
});

export const messageTo = (exchange: string, routingKey = "", headers?: object): AmqpMessage => ({
  exchange,
  routingKey,
  properties: headers === undefined ? {} : { headers: tableOfJson(headers) },
  body: Buffer.alloc(0),
});
