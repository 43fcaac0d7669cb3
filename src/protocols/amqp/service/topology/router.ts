import type { Authored } from "../../../../base/access/authors.js";
import type { QuireError } from "../../../../base/errors.js";
import { bindingKey } from "../../model/binding-key.js";
import { routingTypeOf } from "../../model/exchange-rules.js";
import { fieldOf, stringOf } from "../../model/field-table.js";
import type { AmqpMessage } from "../../model/message.js";
import { ALTERNATE_EXCHANGE } from "../../model/policy-definition.js";
import { routingKeysOf } from "../../model/routing-keys.js";
import type { AmqpName, BindingSpec, ExchangeInfo } from "../../model/topology.js";
import type { AmqpView } from "../../state/amqp-info.js";
import type { AmqpQueue } from "../amqp-queue.js";
import type { Route } from "../topology-port.js";
import { type Binding, type BindingIndex, CREATE_INDEX } from "./binding-index.js";

interface Source {
  readonly bindings: Set<Binding>;
  /**
   * Built for the first message. A binding of a temporary queue can arrive before its exchange, whose type decides the
   * index.
   */
  index: BindingIndex | undefined;
}

/** The alternate exchange of an exchange, from its arguments or its policy. */
interface Alternate extends Authored {
  readonly of: AmqpName;
  /** The empty name means none. */
  readonly name: string;
}

export type Link = BindingSpec | Alternate;

export interface RouteGuard {
  /** Called only for a link that has authors. @param origin the queue that a dead letter has left */
  refusal(link: Link, origin: AmqpName | undefined): QuireError | undefined;
  /** Whether the target of a refused link must not miss a message yet. */
  holdsBack(link: Link): boolean;
}

/** The state of one message on its way through the exchanges. */
interface Walk {
  readonly keys: readonly string[];
  readonly message: AmqpMessage;
  readonly queues: Set<AmqpQueue>;
  /** The exchanges that were reached, in the order of their visits. */
  readonly exchanges: Set<ExchangeInfo>;
  readonly origin: AmqpName | undefined;
  suspended: QuireError | undefined;
  /** The targets of the links that hold the message back. */
  owed: Map<AmqpQueue | ExchangeInfo, QuireError> | undefined;
}

const NONE_DELAYED: ReadonlySet<AmqpQueue> = new Set();

function routeOf({ queues, exchanges, suspended, owed }: Walk, delayed: ReadonlySet<AmqpQueue>): Route {
  // A target misses nothing if another link has reached it.
  const held =
    owed && [...owed].find(([target]) => !("spec" in target ? queues.has(target) : exchanges.has(target)))?.[1];
  return { queues: [...queues], delayed, exchanges, suspended, held };
}

/**
 * Finds the queues of a message. Holds the bindings of stored and temporary queues alike, by the id of their exchange.
 */
export class Router {
  readonly #view: Pick<AmqpView, "exchange" | "policyFor">;
  readonly #queueNamed: (at: AmqpName) => AmqpQueue | undefined;
  readonly #sources = new Map<number, Source>();
  readonly #guard: RouteGuard;
  #alternates = new WeakMap<ExchangeInfo, Alternate>();

  constructor(
    view: Pick<AmqpView, "exchange" | "policyFor">,
    queueNamed: (at: AmqpName) => AmqpQueue | undefined,
    guard: RouteGuard,
  ) {
    this.#guard = guard;
    this.#view = view;
    this.#queueNamed = queueNamed;
  }

  add(binding: Binding): void {
    const source = this.#sources.get(binding.exchangeId) ?? { bindings: new Set(), index: undefined };
    this.#sources.set(binding.exchangeId, source);
    source.bindings.add(binding);
    source.index?.add(binding);
  }

  delete(binding: Binding): void {
    const source = this.#sources.get(binding.exchangeId);
    if (source?.bindings.delete(binding) !== true) return;
    source.index?.delete(binding);
    if (source.bindings.size === 0) this.#sources.delete(binding.exchangeId);
  }

  storedBindings(): Binding[] {
    return [...this.#sources.values()].flatMap(({ bindings }) =>
      [...bindings].filter(({ queue }) => queue === undefined),
    );
  }

  hasBindings({ id }: ExchangeInfo): boolean {
    return this.#sources.has(id);
  }

  /** Scans the bindings of the exchange. */
  hasBinding({ id }: ExchangeInfo, spec: BindingSpec): boolean {
    const key = bindingKey(spec);
    for (const each of this.#sources.get(id)?.bindings ?? [])
      if (each.destination === spec.destination && bindingKey(each) === key) return true;
    return false;
  }

  policiesChanged(): void {
    this.#alternates = new WeakMap();
  }

  route(start: ExchangeInfo, message: AmqpMessage, origin?: AmqpName): Route {
    const keys = routingKeysOf(message);
    if (start.name === "") return { queues: this.#named(start.vhost, keys), delayed: NONE_DELAYED };
    const walk: Walk = {
      keys,
      message,
      queues: new Set(),
      exchanges: new Set<ExchangeInfo>().add(start),
      origin,
      suspended: undefined,
      owed: undefined,
    };
    let isDelayed = false;
    // A loop over a set also visits the elements that are added meanwhile, each once.
    for (const exchange of walk.exchanges) {
      if (exchange.type === "x-delayed-message") isDelayed = true;
      else this.#visit(exchange, walk);
    }
    if (!isDelayed) return routeOf(walk, NONE_DELAYED);
    // Delaying exchanges come last, so that a queue which is also reached without them gets the message at once.
    const immediate = walk.queues.size;
    for (const exchange of walk.exchanges) this.#visit(exchange, walk);
    return routeOf(walk, new Set([...walk.queues].slice(immediate)));
  }

  #named(vhost: string, names: readonly string[]): AmqpQueue[] {
    const queues: AmqpQueue[] = [];
    for (const name of names) {
      const queue = this.#queueNamed({ vhost, name });
      if (queue !== undefined) queues.push(queue);
    }
    return queues;
  }

  #visit(exchange: ExchangeInfo, walk: Walk): void {
    const { vhost } = exchange;
    const found: Binding[] = [];
    this.#indexOf(exchange)?.match(walk.keys, walk.message.properties.headers, found);
    let isBound = false;
    for (const binding of found) {
      const { destinationType, destination: name, queue: temporary } = binding;
      const refusal = binding.authors && this.#guard.refusal(binding, walk.origin);
      // A temporary queue promises nothing, so its publishers need not keep the message.
      if (refusal !== undefined && temporary === undefined) this.#leaveOut(binding, refusal, walk);
      if (refusal !== undefined) continue;
      isBound = true;
      const queue = destinationType === "queue" ? (temporary ?? this.#queueNamed({ vhost, name })) : undefined;
      if (queue !== undefined) walk.queues.add(queue);
      if (destinationType === "exchange") this.#follow({ vhost, name }, walk);
    }
    if (isBound) return;
    const alternate = this.#alternateOf(exchange);
    const refusal = alternate.authors && this.#guard.refusal(alternate, walk.origin);
    if (refusal === undefined) this.#follow({ vhost, name: alternate.name }, walk);
    else this.#leaveOut(alternate, refusal, walk);
  }

  #leaveOut(link: Link, refusal: QuireError, walk: Walk): void {
    walk.suspended ??= refusal;
    if (!this.#guard.holdsBack(link)) return;
    const at =
      "source" in link ? { vhost: link.vhost, name: link.destination } : { vhost: link.of.vhost, name: link.name };
    const target =
      "source" in link && link.destinationType === "queue" ? this.#queueNamed(at) : this.#view.exchange(at);
    if (target !== undefined) walk.owed = (walk.owed ?? new Map()).set(target, refusal);
  }

  #follow(at: AmqpName, walk: Walk): void {
    const exchange = at.name === "" ? undefined : this.#view.exchange(at);
    if (exchange !== undefined) walk.exchanges.add(exchange);
  }

  #indexOf(exchange: ExchangeInfo): BindingIndex | undefined {
    const source = this.#sources.get(exchange.id);
    if (source === undefined || source.index !== undefined) return source?.index;
    source.index = CREATE_INDEX[routingTypeOf(exchange)]();
    for (const binding of source.bindings) source.index.add(binding);
    return source.index;
  }

  #alternateOf(exchange: ExchangeInfo): Alternate {
    const known = this.#alternates.get(exchange);
    if (known !== undefined) return known;
    const own = stringOf(fieldOf(exchange.arguments, ALTERNATE_EXCHANGE));
    const policy = own === undefined ? this.#view.policyFor("exchange", exchange) : undefined;
    const named = own ?? policy?.definition[ALTERNATE_EXCHANGE];
    const name = typeof named === "string" ? named : "";
    const alternate = { of: exchange, name, authors: name === "" ? undefined : (policy ?? exchange).authors };
    this.#alternates.set(exchange, alternate);
    return alternate;
  }
}
