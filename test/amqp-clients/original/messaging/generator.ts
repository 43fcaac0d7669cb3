import type { Method } from "../../../../src/protocols/amqp/listener/codec/methods.ts";
import { type Field, fieldOf, longField, textField } from "../../../../src/protocols/amqp/model/field-table.ts";
import { methodOf } from "../../../protocols/amqp/support/raw-client.ts";
import type { Dice } from "../../../support/finder/dice.ts";
import { bindingArguments, bindingKey, limitArguments, messageProperties, routingKey } from "../random-values.ts";
import { isExcluded } from "./exclusions.ts";
import type { ChannelModel, Model } from "./model.ts";
import { CHANNELS, type Names, type Operation, type Style } from "./operation.ts";

type Draw = (channel: ChannelModel, at: number) => Method | Omit<Operation, "channel"> | undefined;

/** Draws the operations of one seed. Most of them fit the state of the model, and some are invalid. */
export class Generator {
  readonly #dice: Dice;
  readonly #model: Model;
  readonly #names: Names;
  readonly #style: Style;
  readonly #draws: readonly Draw[];
  #messages = 0;

  constructor(dice: Dice, style: Style, model: Model, names: Names) {
    this.#dice = dice;
    this.#model = model;
    this.#names = names;
    this.#style = style;
    const routing = this.#style.isChained ? 0 : 1;
    const weighted: readonly (readonly [number, Draw])[] = [
      [30, () => this.#publish()],
      [10, () => methodOf("basic.get", { queue: this.#queue(), noAck: dice.oneIn(4) })],
      [30, (channel) => this.#settle(channel)],
      [7, (channel, at) => this.#consume(channel, at)],
      [
        5,
        ({ consumer }) =>
          consumer || dice.oneIn(8)
            ? methodOf("basic.cancel", { consumerTag: consumer?.consumerTag ?? "unknown" })
            : undefined,
      ],
      [4, () => methodOf("basic.qos", { prefetchCount: dice.of(0, 1, 1, 2, 3) })],
      [
        3,
        ({ held }) =>
          held.length > 0 || dice.oneIn(8) ? methodOf("basic.recover", { requeue: !dice.oneIn(10) }) : undefined,
      ],
      [12, (channel) => this.#changeMode(channel)],
      [4, () => this.#declareQueue()],
      [1, () => methodOf("queue.purge", { queue: this.#queue() })],
      [2, () => methodOf("queue.delete", { queue: this.#queue(), ifEmpty: dice.oneIn(2), ifUnused: dice.oneIn(2) })],
      [2, () => methodOf(dice.of("channel.close", "channel.close", "connection.close"))],
      [3 * routing, () => this.#declareExchange()],
      [1 * routing, () => methodOf("exchange.delete", { exchange: this.#exchange(), ifUnused: !dice.oneIn(3) })],
      [10 * routing, () => this.#bind()],
      [2 * routing, () => this.#unbind()],
    ];
    this.#draws = weighted.flatMap(([weight, draw]) => Array.from({ length: weight }, () => draw));
  }

  next(): Operation {
    for (;;) {
      const channel = this.#dice.below(CHANNELS);
      const drawn = this.#prepare() ?? this.#dice.pick(this.#draws)?.(this.#model.channel(channel), channel);
      const operation = drawn && { channel, ...("kind" in drawn ? { method: drawn } : drawn) };
      if (operation && !isExcluded(operation, this.#model, this.#style)) return operation;
    }
  }

  /** Prefers the operations without which the others would only be refused. */
  #prepare(): Method | undefined {
    const { queues, exchanges, bindings } = this.#model;
    if (this.#dice.oneIn(4)) return undefined;
    if (queues.size < 2) return this.#declareQueue();
    if (!this.#style.isChained)
      return exchanges.size < 2 ? this.#declareExchange() : bindings.length < 4 ? this.#bind() : undefined;
    const unbound = [...queues].find(
      ([name, { bindingsBefore }]) =>
        !bindings.slice(bindingsBefore).some((each) => "queue" in each && each.queue === name),
    );
    return (
      unbound && methodOf("queue.bind", { queue: unbound[0], exchange: this.#names.letters, routingKey: unbound[0] })
    );
  }

  #queue(): string {
    return (
      (this.#dice.oneIn(20) ? undefined : this.#dice.pick([...this.#model.queues.keys()])) ??
      this.#dice.of(this.#names.missing, ...this.#names.queues)
    );
  }

  #exchange(): string {
    return (
      (this.#dice.oneIn(20) ? undefined : this.#dice.pick([...this.#model.exchanges.keys()])) ??
      this.#dice.of(this.#names.missing, "")
    );
  }

  /** The name of a server-named queue differs between the sides, so it is never used as a routing key. */
  #queueKey(): string {
    return (
      this.#dice.pick([...this.#model.queues.keys()].filter((name) => name !== this.#names.serverNamed)) ??
      this.#names.missing
    );
  }

  #declareQueue(): Method {
    const dice = this.#dice;
    if (dice.oneIn(8)) return methodOf("queue.declare", { queue: this.#queue(), passive: true });
    const queue = dice.oneIn(25) ? "amq.reserved" : dice.of("", ...this.#names.queues, ...this.#names.queues);
    const current = this.#model.queues.get(queue || this.#names.serverNamed);
    if (current !== undefined && queue === "")
      return methodOf("queue.declare", { queue: this.#names.serverNamed, passive: true });
    if (current !== undefined && dice.oneIn(2)) return current.declaration;
    const isQuorum = current?.isQuorum ?? dice.oneIn(4);
    const flags = {
      durable: isQuorum ? !dice.oneIn(15) : !dice.oneIn(3),
      exclusive: dice.oneIn(isQuorum ? 20 : 6),
      autoDelete: dice.oneIn(isQuorum ? 20 : 4),
    };
    const table: Field[] = [
      ...dice.some<Field>(isQuorum ? 1 : 2, [["x-queue-type", textField(isQuorum ? "quorum" : "classic")]]),
      ...dice.some<Field>(isQuorum ? 2 : 30, [["x-delivery-limit", longField(dice.below(3))]]),
      ...dice.some<Field>(isQuorum ? 30 : 4, [["x-max-priority", longField(dice.of(1, 3, 9))]]),
      ...this.#deadLetterArguments(),
      ...limitArguments(dice),
    ];
    return methodOf("queue.declare", { queue, ...flags, arguments: [...new Map(table)] });
  }

  #deadLetterArguments(): Field[] {
    const dice = this.#dice;
    const { dead, missing, witness, queues } = this.#names;
    const exchange = dice.oneIn(this.#style.isChained ? 10 : 2)
      ? dice.of(undefined, undefined, undefined, missing, "")
      : dead;
    const keys = this.#style.isChained ? queues : ["a", "b"];
    const key = exchange === "" ? witness : dice.oneIn(exchange === undefined ? 20 : 2) ? dice.pick(keys) : undefined;
    return Object.entries({ "x-dead-letter-exchange": exchange, "x-dead-letter-routing-key": key }).flatMap(
      ([name, text]): Field[] => (text === undefined ? [] : [[name, textField(text)]]),
    );
  }

  #declareExchange(): Method {
    const dice = this.#dice;
    const exchange = dice.oneIn(15)
      ? dice.of("", "amq.reserved")
      : dice.of(this.#names.exchanges[0] ?? "", ...this.#names.exchanges.slice(1));
    const current = this.#model.exchanges.get(exchange);
    if (current !== undefined && dice.oneIn(2))
      return {
        ...current,
        ...dice.of({}, { durable: !current.durable }, { internal: !current.internal }, { arguments: [] }),
      };
    const type = dice.oneIn(25) ? "unknown" : dice.of("direct", "fanout", "topic", "topic", "headers", "headers");
    const table = dice.some<Field>(3, [
      ["alternate-exchange", textField(dice.of(this.#names.missing, ...this.#names.exchanges))],
    ]);
    const flags = {
      passive: dice.oneIn(8),
      durable: dice.oneIn(2),
      autoDelete: dice.oneIn(4),
      internal: dice.oneIn(8),
      noWait: dice.oneIn(8),
    };
    return methodOf("exchange.declare", { exchange, type, ...flags, arguments: table });
  }

  #bind(): Method {
    const dice = this.#dice;
    const source = this.#exchange();
    const hasArguments = this.#model.exchanges.get(source)?.type === "headers" || dice.oneIn(8);
    const fields = {
      routingKey: bindingKey(dice),
      arguments: hasArguments ? bindingArguments(dice) : [],
      noWait: dice.oneIn(8),
    };
    if (dice.oneIn(4)) return methodOf("exchange.bind", { source, destination: this.#exchange(), ...fields });
    return methodOf("queue.bind", { exchange: source, queue: this.#queue(), ...fields });
  }

  #unbind(): Method | undefined {
    const binding = this.#dice.pick(this.#model.bindings);
    if (binding === undefined) return undefined;
    const changed = this.#dice.of({}, {}, { arguments: binding.arguments.toReversed() }, { routingKey: "other" });
    if (binding.kind === "exchange.bind") return { ...binding, ...changed, kind: "exchange.unbind" };
    const { noWait: _unbindHasNone, ...fields } = binding;
    return { ...fields, ...changed, kind: "queue.unbind" };
  }

  #publish(): Omit<Operation, "channel"> {
    const dice = this.#dice;
    const exchange = this.#style.isChained || dice.oneIn(3) ? "" : this.#exchange();
    const key = (): string => (exchange === "" && !dice.oneIn(10) ? this.#queueKey() : routingKey(dice));
    const properties = messageProperties(dice, this.#style.isChained ? () => routingKey(dice) : key);
    const body = Buffer.from(dice.oneIn(20) ? "" : `m${++this.#messages}`.padEnd(dice.below(12), "."));
    const method = methodOf("basic.publish", {
      exchange,
      routingKey: key(),
      mandatory: dice.oneIn(2),
      immediate: dice.oneIn(100),
    });
    const mayExpire =
      exchange === "" &&
      fieldOf(properties.headers, "CC") === undefined &&
      fieldOf(properties.headers, "BCC") === undefined;
    return {
      method,
      content: { body, properties: mayExpire && dice.oneIn(8) ? { ...properties, expiration: "0" } : properties },
    };
  }

  #consume({ consumer }: ChannelModel, at: number): Method | undefined {
    const dice = this.#dice;
    // A channel has one consumer, because the deliveries of two queues would race for their tags. The same tag again is
    // refused.
    if (consumer !== undefined) return dice.oneIn(10) ? consumer : undefined;
    // The priorities differ, because a broker is free to choose among equal consumers.
    const table: Field[] = [["x-priority", longField(at)]];
    return methodOf("basic.consume", {
      queue: this.#queue(),
      consumerTag: `c${at}`,
      noAck: dice.oneIn(5),
      exclusive: dice.oneIn(8),
      arguments: table,
    });
  }

  #settle({ held }: ChannelModel): Method | undefined {
    const dice = this.#dice;
    const deliveryTag = dice.oneIn(40) ? dice.of(0, 1_000) : dice.pick(held.filter(({ isSettled }) => !isSettled))?.tag;
    if (deliveryTag === undefined) return undefined;
    const [multiple, requeue] = [dice.oneIn(3), dice.oneIn(2)];
    return dice.of<Method>(
      { kind: "basic.ack", deliveryTag, multiple },
      { kind: "basic.nack", deliveryTag, multiple, requeue },
      { kind: "basic.reject", deliveryTag, requeue },
    );
  }

  #changeMode({ mode }: ChannelModel): Method | undefined {
    const dice = this.#dice;
    if (mode === "tx")
      return methodOf(
        dice.oneIn(20) ? "confirm.select" : dice.of("tx.commit", "tx.commit", "tx.commit", "tx.rollback"),
      );
    if (dice.oneIn(20)) return methodOf(mode === "confirm" ? "tx.select" : dice.of("tx.commit", "tx.rollback"));
    return mode === "plain" && dice.oneIn(2)
      ? methodOf(this.#style.hasTransactions && dice.oneIn(2) ? "tx.select" : "confirm.select")
      : undefined;
  }
}
