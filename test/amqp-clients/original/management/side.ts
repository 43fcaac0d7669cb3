import type { Socket } from "node:net";
import { METHODS, type MethodKind } from "../../../../src/protocols/amqp/listener/codec/methods.ts";
import { Closed, type RawClient, type Received } from "../../../protocols/amqp/support/raw-client.ts";
import { type ApiAnswer, type Broker, callApi, dial, mustCall } from "../broker.ts";
import { comparable, inAnyOrder } from "../comparable.ts";
import { fieldAt } from "../field-at.ts";
import { MATCH, renamed } from "../renamed.ts";
import { steadyJson, withoutHash } from "./steady.ts";
import {
  CLIENT_CONNECTION,
  DEAD,
  KEY_OF,
  type Operation,
  OTHER_VHOSTS,
  type Request,
  USERS,
  type Visit,
  verbOf,
  WITNESS,
} from "./step.ts";

const ESCAPES = {
  usual: encodeURIComponent,
  every: (name: string) => Buffer.from(name).toString("hex").replace(/../g, "%$&"),
  few: (name: string) => encodeURIComponent(name).replace(/%(2B|2C|3A|40|3D)/g, decodeURIComponent),
};

const portOf = ({ socket }: RawClient): number | undefined => (socket as Socket).localPort;

/** The clients of one of the two brokers. */
export class Side {
  readonly #broker: Broker;
  readonly #match: string;
  /** Consumes the dead letters, and counts the queues. */
  #inspector: RawClient | undefined;
  #client: RawClient | undefined;
  #visitor: RawClient | undefined;
  readonly #letters: Received[] = [];
  /** What the client has received without asking. */
  readonly #pushed: Received[] = [];

  constructor(broker: Broker, match: string) {
    this.#broker = broker;
    this.#match = match;
  }

  async open(): Promise<void> {
    await mustCall(this.#broker, "PUT", `vhosts/${this.#match}`);
    const inspector = dial(this.#broker, 1);
    this.#inspector = inspector;
    await this.#logIn(inspector, "guest:guest", this.#match);
    await inspector.call(1, "exchange.declare", { exchange: DEAD, type: "fanout" });
    await inspector.call(1, "queue.declare", { queue: WITNESS, exclusive: true });
    await inspector.call(1, "queue.bind", { queue: WITNESS, exchange: DEAD });
    await inspector.call(1, "basic.consume", { queue: WITNESS, consumerTag: WITNESS, noAck: true });
    await inspector.call(2, "channel.open");
    inspector.onMethod = (method) => method.kind === "basic.deliver" && this.#letters.push(method) > 0;
    await this.#connect();
  }

  /** Deletes the objects of the sequence. */
  async clear(): Promise<void> {
    this.close();
    const paths = [
      ...[MATCH, ...OTHER_VHOSTS].map((name) => ["vhosts", name]),
      ...USERS.map((name) => ["users", name]),
    ];
    for (const path of renamed(paths, MATCH, this.#match))
      await callApi(this.#broker, { verb: "DELETE", path: path.map(encodeURIComponent).join("/") });
  }

  close(): void {
    for (const client of [this.#inspector, this.#client, this.#visitor]) client?.close();
  }

  async request(step: Request, node: number): Promise<object> {
    const { route, query, body, auth, escapes = "usual" } = step;
    const names = /connections|channels|consumers|^GET queues\/:vhost\/:name$/.test(route)
      ? await this.#connectionNames()
      : [];
    const at = await Promise.all(step.at.map((value) => this.#resolved(value, step, names)));
    const path = route.replace(/^\w+ /, "").replace(/:\w+/g, () => ESCAPES[escapes](at.shift() ?? ""));
    const call = { verb: verbOf(step), path: query ? `${path}?${query}` : path, body, node, ...(auth && { auth }) };
    const answer = await callApi(this.#broker, call);
    if (route === "DELETE connections/:name" && answer.status === 204)
      await this.#client?.next(0, "connection.close").then((close) => this.#lost(close));
    const json = steadyJson(step, answer.json, { match: this.#match, ports: this.#ports });
    const byRole = names.reduce((plain, [name, role]) => renamed(plain, name, role), json);
    return { status: answer.status, headers: headersOf(answer), json: byRole };
  }

  /** Whether the API lists the client's connection. RabbitMQ learns of a connection a little later. */
  async listsClient(): Promise<boolean> {
    return (await this.#connectionNames()).some(([, role]) => role === CLIENT_CONNECTION);
  }

  async operate(operation: Operation): Promise<object> {
    const client = this.#client as RawClient;
    const answers = await perform(client, operation);
    if (answers.some(({ kind }) => kind === "connection.close")) await this.#connect();
    if (answers.some(({ kind }) => kind === "channel.close")) {
      client.send(1, "channel.close-ok");
      await openChannel(client);
    }
    return answerOf(answers);
  }

  async visit(visit: Visit, node: number): Promise<object> {
    const visitor = dial(this.#broker, node);
    this.#visitor = visitor;
    try {
      await this.#logIn(visitor, visit.auth, visit.vhost);
      return answerOf(await perform(visitor, visit));
    } catch (error) {
      if (!(error instanceof Closed)) throw error;
      return { refusal: { replyCode: error.replyCode } };
    } finally {
      visitor.close();
    }
  }

  /** Returns the queues with their lengths, and all deliveries and dead letters so far. */
  async census(): Promise<object> {
    const path = `queues/${this.#match}?disable_stats=true&columns=name,type`;
    const queues: object[] = [];
    for (const queue of await mustCall<{ name: string; type: string }[]>(this.#broker, "GET", path)) {
      // RabbitMQ counts the messages of a stream every few seconds.
      const isCounted = queue.name !== WITNESS && queue.type !== "stream";
      queues.push({ ...queue, ready: isCounted && (await this.#count(queue.name)) });
    }
    await this.#client?.call(1, "exchange.declare", { exchange: DEAD, passive: true });
    return { queues, pushed: this.#pushed.map(comparable), letters: inAnyOrder(this.#letters) };
  }

  async #count(queue: string): Promise<number | string> {
    const inspector = this.#inspector as RawClient;
    inspector.send(2, "queue.declare", { queue, passive: true });
    const answer = await inspector.next(2, "queue.declare-ok", "channel.close");
    if (answer.kind === "queue.declare-ok") return answer.messageCount;
    inspector.send(2, "channel.close-ok");
    await inspector.call(2, "channel.open");
    return `refused with ${answer.replyCode}`;
  }

  get #ports(): Map<unknown, string> {
    return new Map([
      [portOf(this.#client as RawClient), CLIENT_CONNECTION],
      [portOf(this.#inspector as RawClient), "<the inspector's connection>"],
    ]);
  }

  async #connectionNames(): Promise<(readonly [name: string, role: string])[]> {
    const path = "connections?columns=name,peer_port";
    const all = await mustCall<{ name: string; peer_port: number }[]>(this.#broker, "GET", path);
    const ports = this.#ports;
    // Quire's names end in a number, so one can be the beginning of another.
    return all
      .flatMap(({ name, peer_port: port }) => (ports.has(port) ? [[name, ports.get(port) ?? ""] as const] : []))
      .sort(([a], [b]) => b.length - a.length);
  }

  async #resolved(value: string, { at }: Request, names: readonly (readonly [string, string])[]): Promise<string> {
    if (!value.startsWith(KEY_OF)) return names.reduce((text, [name, role]) => text.replace(role, name), value);
    const [vhost, ...ends] = at.slice(0, -1).map(encodeURIComponent);
    const { json } = await callApi(this.#broker, { verb: "GET", path: `bindings/${vhost}/e/${ends.join("/")}` });
    const binding = Object.values(Object(json)).find((each) => `${KEY_OF}${fieldAt(each, "routing_key")}` === value);
    return String(fieldAt(binding, "properties_key") ?? "missing");
  }

  async #lost(close: Received): Promise<void> {
    this.#pushed.push(close);
    await this.#connect();
  }

  async #connect(): Promise<void> {
    this.#client?.send(0, "connection.close-ok");
    this.#client?.socket.end();
    const client = dial(this.#broker, 0);
    this.#client = client;
    await this.#logIn(client, "guest:guest", this.#match);
    client.onMethod = (method) => /^basic\.(deliver|cancel)$/.test(method.kind) && this.#pushed.push(method) > 0;
  }

  async #logIn(client: RawClient, auth: string, vhost: string): Promise<void> {
    const colon = auth.indexOf(":");
    const login = { user: auth.slice(0, colon), password: auth.slice(colon + 1) };
    await client.open({ ...login, vhost, channelMax: 9, frameMax: 131_072 });
    await openChannel(client);
  }
}

async function openChannel(client: RawClient): Promise<void> {
  await client.call(1, "channel.open");
  await client.call(1, "confirm.select");
  await client.call(1, "basic.qos", { prefetchCount: 1 });
}

/** Returns the answers up to the reply or the refusal. A method without a reply is followed by one that has one. */
async function perform(client: RawClient, { method, content }: Omit<Operation, "kind">): Promise<Received[]> {
  const replies = [`${method.kind}-ok`, `${method.kind}-empty`].filter((kind): kind is MethodKind => kind in METHODS);
  if (method.kind === "basic.publish") {
    client.publish(1, content?.body ?? "", { ...method, properties: content?.properties ?? {} });
    replies.push("basic.ack", "basic.nack");
  } else client.send<MethodKind>(1, method.kind, method);
  if (replies.length === 0) client.send(1, "exchange.declare", { exchange: DEAD, passive: true });
  try {
    const reply = await client.next(1, "exchange.declare-ok", ...replies);
    return [...client.received.splice(0), reply];
  } catch (error) {
    if (!(error instanceof Closed) || error.replyCode === 0) throw error;
    return client.received.splice(0);
  }
}

/** The text of a refusal is in the place where the API has it, so that a row can name the cause for both. */
function answerOf(answers: readonly Received[]): object {
  const [reason] = answers.flatMap((each) => ("classId" in each ? each.replyText : []));
  return { answers: answers.map(comparable), json: reason && { reason } };
}

/** The headers that clients read. They take a binding's key from the last segment of its location. */
function headersOf({ status, headers, json }: ApiAnswer): object {
  return {
    contentType: json === undefined ? undefined : headers["content-type"],
    location: headers.location && withoutHash(headers.location.replace(/.*\//, "")),
    authenticate: headers["www-authenticate"]?.split(" ")[0],
    hasAllow: status === 405 && headers.allow !== undefined,
  };
}
