/**
 * The methods of AMQP 0-9-1, with the extensions of RabbitMQ. Fields are in their order on the wire. A name that begins
 * with `_` is a reserved field.
 */
import type { FieldTable } from "../../model/field-table.ts";
import type { AmqpMessage } from "../../model/message.ts";

interface Domains {
  bit: boolean;
  octet: number;
  short: number;
  long: number;
  /** Only delivery tags have 64 bits, and no channel counts to 2^53. */
  longlong: number;
  shortstr: string;
  longstr: Buffer;
  table: FieldTable;
}

export type Domain = keyof Domains;

const method = <const Fields extends Readonly<Record<string, Domain>>>(
  classId: number,
  methodId: number,
  fields: Fields,
) => ({ classId, methodId, fields });

const TUNE = { channelMax: "short", frameMax: "long", heartbeat: "short" } as const;
const CLOSE = { replyCode: "short", replyText: "shortstr", classId: "short", methodId: "short" } as const;
const EXCHANGE_BINDING = {
  _ticket: "short",
  destination: "shortstr",
  source: "shortstr",
  routingKey: "shortstr",
  noWait: "bit",
  arguments: "table",
} as const;
const QUEUE_BINDING = { _ticket: "short", queue: "shortstr", exchange: "shortstr", routingKey: "shortstr" } as const;
const DELIVERY = { deliveryTag: "longlong", redelivered: "bit", exchange: "shortstr", routingKey: "shortstr" } as const;

export const METHODS = {
  "connection.start": method(10, 10, {
    versionMajor: "octet",
    versionMinor: "octet",
    serverProperties: "table",
    mechanisms: "longstr",
    locales: "longstr",
  }),
  "connection.start-ok": method(10, 11, {
    clientProperties: "table",
    mechanism: "shortstr",
    response: "longstr",
    locale: "shortstr",
  }),
  "connection.secure": method(10, 20, { challenge: "longstr" }),
  "connection.secure-ok": method(10, 21, { response: "longstr" }),
  "connection.tune": method(10, 30, TUNE),
  "connection.tune-ok": method(10, 31, TUNE),
  "connection.open": method(10, 40, { vhost: "shortstr", _capabilities: "shortstr", _insist: "bit" }),
  "connection.open-ok": method(10, 41, { _knownHosts: "shortstr" }),
  "connection.close": method(10, 50, CLOSE),
  "connection.close-ok": method(10, 51, {}),
  "connection.blocked": method(10, 60, { reason: "shortstr" }),
  "connection.unblocked": method(10, 61, {}),
  "connection.update-secret": method(10, 70, { newSecret: "longstr", reason: "shortstr" }),
  "connection.update-secret-ok": method(10, 71, {}),

  "channel.open": method(20, 10, { _outOfBand: "shortstr" }),
  "channel.open-ok": method(20, 11, { _channelId: "longstr" }),
  "channel.flow": method(20, 20, { active: "bit" }),
  "channel.flow-ok": method(20, 21, { active: "bit" }),
  "channel.close": method(20, 40, CLOSE),
  "channel.close-ok": method(20, 41, {}),

  "access.request": method(30, 10, { _realm: "shortstr", _flags: "octet" }),
  "access.request-ok": method(30, 11, { ticket: "short" }),

  "exchange.declare": method(40, 10, {
    _ticket: "short",
    exchange: "shortstr",
    type: "shortstr",
    passive: "bit",
    durable: "bit",
    autoDelete: "bit",
    internal: "bit",
    noWait: "bit",
    arguments: "table",
  }),
  "exchange.declare-ok": method(40, 11, {}),
  "exchange.delete": method(40, 20, { _ticket: "short", exchange: "shortstr", ifUnused: "bit", noWait: "bit" }),
  "exchange.delete-ok": method(40, 21, {}),
  "exchange.bind": method(40, 30, EXCHANGE_BINDING),
  "exchange.bind-ok": method(40, 31, {}),
  "exchange.unbind": method(40, 40, EXCHANGE_BINDING),
  "exchange.unbind-ok": method(40, 51, {}),

  "queue.declare": method(50, 10, {
    _ticket: "short",
    queue: "shortstr",
    passive: "bit",
    durable: "bit",
    exclusive: "bit",
    autoDelete: "bit",
    noWait: "bit",
    arguments: "table",
  }),
  "queue.declare-ok": method(50, 11, { queue: "shortstr", messageCount: "long", consumerCount: "long" }),
  "queue.bind": method(50, 20, { ...QUEUE_BINDING, noWait: "bit", arguments: "table" }),
  "queue.bind-ok": method(50, 21, {}),
  "queue.purge": method(50, 30, { _ticket: "short", queue: "shortstr", noWait: "bit" }),
  "queue.purge-ok": method(50, 31, { messageCount: "long" }),
  "queue.delete": method(50, 40, {
    _ticket: "short",
    queue: "shortstr",
    ifUnused: "bit",
    ifEmpty: "bit",
    noWait: "bit",
  }),
  "queue.delete-ok": method(50, 41, { messageCount: "long" }),
  "queue.unbind": method(50, 50, { ...QUEUE_BINDING, arguments: "table" }),
  "queue.unbind-ok": method(50, 51, {}),

  "basic.qos": method(60, 10, { prefetchSize: "long", prefetchCount: "short", global: "bit" }),
  "basic.qos-ok": method(60, 11, {}),
  "basic.consume": method(60, 20, {
    _ticket: "short",
    queue: "shortstr",
    consumerTag: "shortstr",
    noLocal: "bit",
    noAck: "bit",
    exclusive: "bit",
    noWait: "bit",
    arguments: "table",
  }),
  "basic.consume-ok": method(60, 21, { consumerTag: "shortstr" }),
  "basic.cancel": method(60, 30, { consumerTag: "shortstr", noWait: "bit" }),
  "basic.cancel-ok": method(60, 31, { consumerTag: "shortstr" }),
  "basic.publish": method(60, 40, {
    _ticket: "short",
    exchange: "shortstr",
    routingKey: "shortstr",
    mandatory: "bit",
    immediate: "bit",
  }),
  "basic.return": method(60, 50, {
    replyCode: "short",
    replyText: "shortstr",
    exchange: "shortstr",
    routingKey: "shortstr",
  }),
  "basic.deliver": method(60, 60, { consumerTag: "shortstr", ...DELIVERY }),
  "basic.get": method(60, 70, { _ticket: "short", queue: "shortstr", noAck: "bit" }),
  "basic.get-ok": method(60, 71, { ...DELIVERY, messageCount: "long" }),
  "basic.get-empty": method(60, 72, { _clusterId: "shortstr" }),
  "basic.ack": method(60, 80, { deliveryTag: "longlong", multiple: "bit" }),
  "basic.reject": method(60, 90, { deliveryTag: "longlong", requeue: "bit" }),
  "basic.recover-async": method(60, 100, { requeue: "bit" }),
  "basic.recover": method(60, 110, { requeue: "bit" }),
  "basic.recover-ok": method(60, 111, {}),
  "basic.nack": method(60, 120, { deliveryTag: "longlong", multiple: "bit", requeue: "bit" }),

  "confirm.select": method(85, 10, { noWait: "bit" }),
  "confirm.select-ok": method(85, 11, {}),

  "tx.select": method(90, 10, {}),
  "tx.select-ok": method(90, 11, {}),
  "tx.commit": method(90, 20, {}),
  "tx.commit-ok": method(90, 21, {}),
  "tx.rollback": method(90, 30, {}),
  "tx.rollback-ok": method(90, 31, {}),
} as const;

export type MethodKind = keyof typeof METHODS;

type Values<Fields extends Readonly<Record<string, Domain>>> = {
  readonly [Name in keyof Fields as Exclude<Name, `_${string}`>]: Domains[Fields[Name]];
};

type Methods = { [Kind in MethodKind]: { readonly kind: Kind } & Values<(typeof METHODS)[Kind]["fields"]> };

/** A decoded method, such as `{ kind: "basic.ack", deliveryTag: 7, multiple: false }`. */
export type Method<Kind extends MethodKind = MethodKind> = Methods[Kind];

/** The methods that a content header and a body follow. */
export type ContentMethod = Method<"basic.publish" | "basic.return" | "basic.deliver" | "basic.get-ok">;

export type Content = Pick<AmqpMessage, "properties" | "body">;
