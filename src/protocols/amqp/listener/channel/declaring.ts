import { unreachable } from "../../../../base/assert.ts";
import { amqpLimits } from "../../model/amqp-limits.ts";
import { amqpQueueNotFound } from "../../model/amqp-refusals.ts";
import { exchangeTypeOf } from "../../model/exchange-rules.ts";
import type { BindingSpec } from "../../model/topology.ts";
import { REPLY_TO } from "../../service/temporary/temporary-port.ts";
import type { TopologyCall } from "../../service/topology-port.ts";
import type { Method } from "../codec/methods.ts";
import type { ChannelPort, DeclaringMethod, DeclaringPart } from "./channel-port.ts";
import { named, queueNamed, stripped } from "./queue-named.ts";

/** Translates the methods about exchanges, queues and bindings into requests of `Topology`. */
export class Declaring implements DeclaringPart {
  readonly #port: ChannelPort;

  constructor(port: ChannelPort) {
    this.#port = port;
  }

  async handle(method: DeclaringMethod): Promise<void> {
    await this.#port.settled();
    const answer = await this.#port.connection.lane.admit(costOf(method), () =>
      this.#answer(method, this.#port.request(method.kind)),
    );
    if (!("noWait" in method && method.noWait)) this.#port.send(answer);
  }

  async #answer(method: DeclaringMethod, by: TopologyCall): Promise<Method> {
    const { topology } = this.#port.routing.amqp;
    switch (method.kind) {
      case "exchange.declare": {
        const { durable, autoDelete, internal, arguments: table } = method;
        const at = named(this.#port, method.exchange);
        if (method.passive) await topology.inspectExchange(at, by);
        else
          await topology.declareExchange(
            { ...at, type: exchangeTypeOf(method.type), durable, autoDelete, internal, arguments: table },
            by,
          );
        return { kind: "exchange.declare-ok" };
      }
      case "exchange.delete":
        await topology.deleteExchange(named(this.#port, method.exchange), method, by);
        return { kind: "exchange.delete-ok" };
      case "exchange.bind":
        await topology.bind(this.#exchangeBinding(method), by);
        return { kind: "exchange.bind-ok" };
      case "exchange.unbind":
        await topology.unbind(this.#exchangeBinding(method), by);
        return { kind: "exchange.unbind-ok" };
      case "queue.declare":
        return await this.#declareQueue(method, by);
      case "queue.bind":
        await topology.bind(this.#queueBinding(method), by);
        return { kind: "queue.bind-ok" };
      case "queue.unbind":
        await topology.unbind(this.#queueBinding(method), by);
        return { kind: "queue.unbind-ok" };
      case "queue.purge": {
        const queue = await topology.useQueue(queueNamed(this.#port, method.queue), "read", by);
        return { kind: "queue.purge-ok", messageCount: countField(await queue.purge(by.call)) };
      }
      case "queue.delete": {
        const { ifUnused, ifEmpty } = method;
        return {
          kind: "queue.delete-ok",
          messageCount: countField(
            await topology.deleteQueue(queueNamed(this.#port, method.queue), { ifUnused, ifEmpty }, by),
          ),
        };
      }
      default:
        return unreachable(method);
    }
  }

  async #declareQueue(method: Method<"queue.declare">, by: TopologyCall): Promise<Method> {
    const { topology, temporary } = this.#port.routing.amqp;
    const { durable, exclusive, autoDelete, arguments: table } = method;
    const at = named(this.#port, method.queue);
    // A server declares a reply address to learn whether its client is still there.
    if (at.name.startsWith(REPLY_TO)) {
      if (at.name !== REPLY_TO && (await temporary.lookUp(at, by.call)) === undefined) throw amqpQueueNotFound(at);
      return { kind: "queue.declare-ok", queue: at.name, messageCount: 0, consumerCount: 1 };
    }
    const { queue, counts } = await (method.passive
      ? topology.inspectQueue(at, by)
      : topology.declareQueue({ ...at, durable, exclusive, autoDelete, arguments: table }, by));
    if (!method.passive) this.#port.routing.amqp.counters?.queuesDeclared.add();
    this.#port.lastQueue = queue.spec.name;
    return {
      kind: "queue.declare-ok",
      queue: queue.spec.name,
      messageCount: countField(counts.ready),
      consumerCount: counts.consumers,
    };
  }

  #exchangeBinding({
    source,
    destination,
    routingKey,
    arguments: table,
  }: Method<"exchange.bind" | "exchange.unbind">): BindingSpec {
    const { vhost } = this.#port;
    return {
      vhost,
      source: stripped(source),
      destination: stripped(destination),
      destinationType: "exchange",
      routingKey,
      arguments: table,
    };
  }

  /** If both the queue and the key are empty, the name of the last declared queue is also the key. */
  #queueBinding({ exchange, queue, routingKey, arguments: table }: Method<"queue.bind" | "queue.unbind">): BindingSpec {
    const { vhost, name } = queueNamed(this.#port, queue);
    const key = queue === "" && routingKey === "" ? name : routingKey;
    return {
      vhost,
      source: stripped(exchange),
      destination: name,
      destinationType: "queue",
      routingKey: key,
      arguments: table,
    };
  }
}

const costOf = (method: DeclaringMethod): number =>
  method.kind === "queue.delete" || (method.kind === "queue.declare" && method.durable && !method.passive)
    ? amqpLimits.queueChangeCost
    : 1;

/** A stream can have more messages than the field can count. */
const countField = (count: number): number => Math.min(count, 0xffff_ffff);
