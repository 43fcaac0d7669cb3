import type { Method } from "../../../../src/protocols/amqp/listener/codec/methods.ts";
import { tableOfJson } from "../../../../src/protocols/amqp/model/table-json.ts";
import { methodOf } from "../../../protocols/amqp/support/raw-client.ts";
import type { Dice } from "../../../support/finder/dice.ts";
import { fieldAt } from "../field-at.ts";
import { messageProperties } from "../random-values.ts";
import { padded } from "../renamed.ts";
import * as bodies from "./bodies.ts";
import type { Model } from "./model.ts";
import {
  type Action,
  CLIENT_CHANNEL,
  CLIENT_CONNECTION,
  EXCHANGES,
  HOME,
  KEY_OF,
  type Operation,
  OTHER_VHOSTS,
  QUEUES,
  type Request,
  type Step,
  USERS,
} from "./step.ts";

/** Each sequence prefers one of these, because its objects must meet. */
export const THEMES = ["topology", "messages", "access"] as const;

type Theme = (typeof THEMES)[number];

const POLICIES = ["p0", "p1", "p/ü 2"] as const;
const BINDING = "bindings/:vhost/e/:source/:type/:destination";

const request = (route: string, at: readonly string[] = [], more: Partial<Request> = {}): Request => ({
  kind: "request",
  route,
  at,
  ...more,
});

/** Draws requests and AMQP methods on the same few objects. */
export class Generator {
  readonly #dice: Dice;
  readonly #model: Model;
  readonly #theme: Theme;
  #messages = 0;
  #imports = 0;

  constructor(dice: Dice, model: Model, theme: Theme) {
    this.#dice = dice;
    this.#model = model;
    this.#theme = theme;
  }

  next(): Step {
    const dice = this.#dice;
    const weight = (theme: Theme): number => (theme === this.#theme ? 12 : 1);
    const action =
      this.#readBack() ??
      this.#prepare() ??
      dice.weighted<() => Action>([
        [weight("topology"), () => this.#topology()],
        [weight("messages"), () => this.#messaging()],
        [weight("access"), () => this.#access()],
        [1, () => this.#status()],
      ])();
    const escapes = action.kind === "request" && dice.oneIn(6) && { escapes: dice.of("every", "few") };
    return { ...action, ...escapes, node: dice.below(3) };
  }

  #readBack(): Request | undefined {
    const change = this.#model.lastChange;
    if (change === undefined || this.#dice.oneIn(2) || /publish|get|definitions|connections/.test(change.route))
      return undefined;
    const path = change.route.replace(/^\w+ /, "").replace(/\/(:limit|contents)$/, "");
    return request(`GET ${path}`, change.at);
  }

  /** Prefers the steps without which the others would only be refused. */
  #prepare(): Action | undefined {
    const model = this.#model;
    if (this.#dice.oneIn(3)) return undefined;
    if (this.#theme === "access" && model.made("PUT users/:user").length === 0) return this.#putUser();
    if (this.#theme === "access" && model.made("PUT permissions/:vhost/:user").length === 0) return this.#permit();
    if (model.queues.size < 3) return this.#putQueue();
    return model.exchanges.length === 0 ? this.#putExchange() : undefined;
  }

  #topology(): Action {
    const dice = this.#dice;
    const conditions = dice.some(4, ["if-empty=true", "if-unused=true"]).join("&");
    const [queue, exchange] = [
      [HOME, this.#queue()],
      [HOME, this.#exchange()],
    ];
    return dice.weighted<() => Action>([
      [4, () => this.#putQueue()],
      [3, () => this.#putExchange()],
      [6, () => this.#bind()],
      [4, () => this.#useBinding()],
      [3, () => this.#putPolicy()],
      [4, () => this.#declare()],
      [2, () => request("DELETE queues/:vhost/:name", queue, { query: conditions })],
      [2, () => request("DELETE exchanges/:vhost/:name", exchange, { query: conditions })],
      [3, () => request(`GET queues/:vhost/:name${dice.of("", "/bindings")}`, queue)],
      [
        3,
        () =>
          request(`GET exchanges/:vhost/:name${dice.of("", "/bindings/source", "/bindings/destination")}`, exchange),
      ],
      [4, () => request("GET queues/:vhost", [HOME], { query: bodies.listQuery(dice) })],
      [1, () => request("GET exchanges/:vhost", [HOME], { query: dice.of("sort=type", "page=1&name=x&page_size=2") })],
      [3, () => request(`GET ${dice.of("bindings", "policies", "definitions", "exchanges")}/:vhost`, [this.#vhost()])],
      [2, () => request(`GET ${dice.of("bindings", "policies", "exchanges", "queues", "definitions")}`)],
      [2, () => this.#import()],
      [1, () => request(`${dice.of("POST", "PATCH", "HEAD")} queues/:vhost/:name`, queue)],
    ])();
  }

  #messaging(): Action {
    const dice = this.#dice;
    const queue = this.#queue();
    const operation = (method: Method): Operation => ({ kind: "operation", method });
    const consume = { queue, consumerTag: "c", noAck: dice.oneIn(3), exclusive: dice.oneIn(8) };
    const table = tableOfJson(dice.of({}, {}, { "x-priority": 5 }, { "x-stream-offset": "first" }));
    return dice.weighted<() => Action>([
      [10, () => this.#postMessage()],
      [5, () => ({ kind: "operation", ...this.#publish() })],
      [8, () => request("POST queues/:vhost/:name/get", [HOME, queue], this.#body(bodies.getBody(dice)))],
      [2, () => operation(methodOf("basic.get", { queue, noAck: true }))],
      [2, () => operation(methodOf("basic.consume", { ...consume, arguments: table }))],
      [1, () => operation(methodOf("basic.cancel", { consumerTag: "c" }))],
      [2, () => operation(methodOf(dice.of("basic.ack", "basic.nack"), { multiple: true }))],
      [1, () => request("DELETE queues/:vhost/:name/contents", [HOME, queue])],
      [4, () => this.#putPolicy()],
      [1, () => request("DELETE policies/:vhost/:name", [HOME, dice.of(...POLICIES)])],
      [3, () => this.#bind()],
      [2, () => request("GET queues/:vhost/:name", [HOME, queue], { query: dice.of("", "", "disable_stats=true") })],
      [2, () => request(`GET ${dice.of("consumers/:vhost", "vhosts/:vhost/channels", "queues/:vhost")}`, [HOME])],
    ])();
  }

  #access(): Action {
    const dice = this.#dice;
    const [user, vhost, other] = [this.#user(), this.#vhost(), dice.of(...OTHER_VHOSTS)];
    const lists = ["permissions", "topic-permissions"] as const;
    const topic = { exchange: "amq.topic", write: dice.of(".*", "^$", ".*", "^a"), read: dice.of(".*", "^$") };
    return dice.weighted<() => Action>([
      [3, () => this.#putUser()],
      [4, () => this.#permit()],
      [12, () => this.#visit()],
      [4, () => this.#callAsUser()],
      [4, () => this.#limit()],
      [3, () => request("PUT vhosts/:vhost", [other], this.#body(bodies.vhostBody(dice)))],
      [2, () => request("PUT queues/:vhost/:name", [other, "q0"], { body: { durable: true } })],
      [1, () => request("DELETE vhosts/:vhost", [other])],
      [1, () => request("DELETE users/:user", [user])],
      [1, () => request("PUT topic-permissions/:vhost/:user", [vhost, user], this.#body(topic))],
      [2, () => request(`${dice.of("GET", "DELETE")} ${dice.of(...lists)}/:vhost/:user`, [vhost, user])],
      [2, () => request(`GET users/:user${dice.of("", "/permissions", "/topic-permissions")}`, [user])],
      [2, () => request(`GET vhosts/:vhost${dice.of("", "/permissions", "/topic-permissions")}`, [vhost])],
      [
        3,
        () =>
          request(
            `GET ${dice.of("users", "users/without-permissions", "vhosts", "user-limits", "vhost-limits", ...lists)}`,
          ),
      ],
    ])();
  }

  #status(): Request {
    const dice = this.#dice;
    const checks = ["alarms", "local-alarms", "virtual-hosts", "is-in-service", "ready-to-serve-clients"] as const;
    const listeners = ["port-listener/1", "protocol-listener/amqp", "protocol-listener/stomp"] as const;
    const connection = dice.oneIn(6) ? "missing" : CLIENT_CONNECTION;
    return dice.of(
      request(`GET ${dice.of("overview", "nodes", "whoami", "cluster-name", "unknown")}`),
      request(`GET health/checks/${dice.of(...checks, ...listeners)}`),
      request(`GET ${dice.of("connections", "channels", "consumers")}`),
      request(`GET ${dice.of("vhosts/:vhost/connections", "aliveness-test/:vhost")}`, [this.#vhost()]),
      request(dice.of("GET connections/:name", "GET connections/:name/channels", "DELETE connections/:name"), [
        connection,
      ]),
      request("GET connections/username/:user", [dice.of("guest", USERS[0])]),
      request("GET channels/:name", [dice.oneIn(6) ? "missing" : CLIENT_CHANNEL]),
    );
  }

  #body(body: Record<string, unknown>): Pick<Request, "body"> {
    return { body: bodies.spoiled(this.#dice, body) };
  }

  #queue(): string {
    const existing = QUEUES.filter((name) => this.#model.queues.has(name));
    return (this.#dice.oneIn(15) ? undefined : this.#dice.pick(existing)) ?? this.#dice.of(...QUEUES);
  }

  #exchange(): string {
    const dice = this.#dice;
    return (dice.oneIn(8) ? undefined : dice.pick(this.#model.exchanges)) ?? dice.of("amq.default", "amq.topic", "x1");
  }

  #vhost(): string {
    return this.#dice.oneIn(4) ? this.#dice.of(...OTHER_VHOSTS) : HOME;
  }

  #user(): string {
    const dice = this.#dice;
    return (dice.oneIn(10) ? undefined : dice.pick(this.#model.made("PUT users/:user"))?.at[0]) ?? dice.of(...USERS);
  }

  /** A few names are reserved or too long. */
  #newName(names: readonly [string, ...string[]]): string {
    return this.#dice.oneIn(20) ? this.#dice.of("amq.reserved", names[0].padEnd(256, "_")) : this.#dice.of(...names);
  }

  #putQueue(): Request {
    return request("PUT queues/:vhost/:name", [HOME, this.#newName(QUEUES)], this.#body(bodies.queueBody(this.#dice)));
  }

  #putExchange(): Request {
    const at = [HOME, this.#dice.oneIn(25) ? "amq.default" : this.#newName(EXCHANGES)];
    return request("PUT exchanges/:vhost/:name", at, this.#body(bodies.exchangeBody(this.#dice)));
  }

  /** The priorities differ, because RabbitMQ chooses freely among equal policies. */
  #putPolicy(): Request {
    const name = this.#dice.of(...POLICIES);
    const body = bodies.policyBody(this.#dice, POLICIES.indexOf(name) - 1);
    return request("PUT policies/:vhost/:name", [HOME, name], this.#body(body));
  }

  #bind(): Request {
    const dice = this.#dice;
    const destination = dice.oneIn(4) ? ["e", this.#exchange()] : ["q", this.#queue()];
    const body = this.#body({ ...dice.pick(bodies.BINDINGS) });
    return request(`POST ${BINDING}`, [HOME, this.#exchange(), ...destination], body);
  }

  #useBinding(): Request {
    const dice = this.#dice;
    const { at, body } = dice.pick(this.#model.made(`POST ${BINDING}`)) ?? this.#bind();
    const key = dice.oneIn(4) ? dice.of("a", "~", "other") : `${KEY_OF}${fieldAt(body, "routing_key")}`;
    return dice.oneIn(4)
      ? request(`GET ${BINDING}`, at)
      : request(`${dice.of("GET", "DELETE")} ${BINDING}/:key`, [...at, key]);
  }

  #declare(): Operation {
    const dice = this.#dice;
    const [queue, exchange] = [dice.of(...QUEUES), dice.of(...EXCHANGES)];
    const flags = { durable: !dice.oneIn(4), autoDelete: dice.oneIn(6) };
    const table = tableOfJson(bodies.queueTable(dice, bodies.queueType(dice)));
    const method = dice.of<Method>(
      methodOf("queue.declare", { queue, ...flags, exclusive: dice.oneIn(4), arguments: table }),
      methodOf("queue.declare", { queue, ...flags, exclusive: dice.oneIn(2) }),
      methodOf("exchange.declare", { exchange, type: dice.of("direct", "topic"), ...flags }),
      methodOf(dice.of("queue.bind", "queue.unbind"), {
        queue: this.#queue(),
        exchange: this.#exchange(),
        routingKey: "a",
      }),
    );
    return { kind: "operation", method };
  }

  #import(): Request {
    const dice = this.#dice;
    const isWhole = dice.oneIn(3);
    const place = isWhole ? { vhost: HOME } : {};
    const flags = { durable: true, auto_delete: false };
    // Most objects are new, because a conflict ends the sequence.
    const priority = 10 + this.#imports++;
    const [queue, exchange] = dice.oneIn(6) ? [QUEUES[0], EXCHANGES[0]] : [`q${priority}`, `x${priority}`];
    const binding = { source: exchange, destination: queue, destination_type: "queue", routing_key: "a" };
    const body = {
      queues: [
        {
          ...place,
          name: queue,
          ...flags,
          arguments: dice.of({}, { "x-queue-type": "quorum" }, { "x-max-length": 2 }),
        },
      ],
      exchanges: [{ ...place, name: exchange, type: dice.of("direct", "topic"), ...flags, arguments: {} }],
      bindings: dice.some(2, [{ ...place, ...binding, arguments: {} }]),
      policies: dice.some(2, [
        { ...place, name: `p${priority}`, pattern: "^q", priority, definition: { "max-length": 2 } },
      ]),
    };
    return isWhole ? request("POST definitions", [], { body }) : request("POST definitions/:vhost", [HOME], { body });
  }

  #target(): { readonly exchange: string; readonly routingKey: string } {
    const dice = this.#dice;
    if (dice.oneIn(3)) return { exchange: this.#exchange(), routingKey: dice.of("a", "a", "", padded("k", 255)) };
    return { exchange: "amq.default", routingKey: this.#queue() };
  }

  #postMessage(): Request {
    const { exchange, routingKey } = this.#target();
    const body = bodies.publishBody(this.#dice, routingKey, `m${++this.#messages}`);
    return request("POST exchanges/:vhost/:name/publish", [HOME, exchange], this.#body(body));
  }

  #publish(): Omit<Operation, "kind"> {
    const { exchange, routingKey } = this.#target();
    const { priority: _, ...properties } = messageProperties(this.#dice, () => "nowhere");
    return {
      method: methodOf("basic.publish", { exchange: exchange.replace("amq.default", ""), routingKey, mandatory: true }),
      content: { properties, body: Buffer.from(`m${++this.#messages}`) },
    };
  }

  #putUser(): Request {
    return request("PUT users/:user", [this.#dice.of(...USERS)], this.#body(bodies.userBody(this.#dice)));
  }

  #permit(): Request {
    const body = this.#body(bodies.permissionBody(this.#dice));
    return request("PUT permissions/:vhost/:user", [this.#vhost(), this.#user()], body);
  }

  /** RabbitMQ counts a closed connection a little longer, so connections are either forbidden or far from the limit. */
  #limit(): Request {
    const dice = this.#dice;
    const [route, at, value] = dice.of(
      ["vhost-limits/:vhost/:limit", [HOME, "max-queues"], dice.of(-1, 0, 3, 4)],
      ["vhost-limits/:vhost/:limit", [OTHER_VHOSTS[0], dice.of("max-connections", "other")], dice.of(-1, 0, 1_000)],
      ["user-limits/:user/:limit", [this.#user(), dice.of("max-connections", "max-channels")], dice.of(-1, 0, 1_000)],
    );
    return dice.oneIn(3) ? request(`DELETE ${route}`, at) : request(`PUT ${route}`, at, this.#body({ value }));
  }

  #auth(): string {
    return `${this.#user()}:${bodies.PASSWORDS[Number(this.#dice.oneIn(10))]}`;
  }

  #visit(): Action {
    const dice = this.#dice;
    const [queue, exchange] = [this.#queue(), this.#exchange().replace("amq.default", "amq.topic")];
    const method = dice.of<Method>(
      methodOf("queue.declare", { queue: dice.of("", ...QUEUES), durable: true, passive: true }),
      methodOf("queue.declare", { queue: dice.of(...QUEUES), durable: true }),
      methodOf("exchange.declare", { exchange: dice.of(...EXCHANGES), type: "direct" }),
      methodOf(dice.of("queue.bind", "queue.unbind"), { queue, exchange, routingKey: "a" }),
      methodOf("basic.get", { queue, noAck: true }),
      methodOf(dice.of("queue.purge", "queue.delete"), { queue }),
    );
    return {
      kind: "visit",
      auth: this.#auth(),
      vhost: this.#vhost(),
      ...(dice.oneIn(4) ? this.#publish() : { method }),
    };
  }

  #callAsUser(): Request {
    const dice = this.#dice;
    const call = dice.of<() => Request>(
      () => request(`GET ${dice.of("whoami", "vhosts", "users")}`),
      () => request("GET queues/:vhost", [this.#vhost()], { query: "columns=name" }),
      () => request("PUT queues/:vhost/:name", [HOME, dice.of(...QUEUES)], { body: { durable: true } }),
      () => request("DELETE users/:user", [`${USERS[0]}-missing`]),
      () => this.#postMessage(),
    );
    return { ...call(), auth: this.#auth() };
  }
}
