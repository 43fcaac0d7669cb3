import type { Permission } from "../../../../base/access/access.ts";
import type { Authored } from "../../../../base/access/authors.ts";
import { SetsByKey } from "../../../../base/algorithms/sets-by-key.ts";
import type { QuireError } from "../../../../base/errors.ts";
import { finish, type Sliced } from "../../../../base/scheduler/sliced.ts";
import { amqpLimits } from "../../model/amqp-limits.ts";
import { bindingKey } from "../../model/binding-key.ts";
import { routingTypeOf } from "../../model/exchange-rules.ts";
import { fieldOf, stringOf } from "../../model/field-table.ts";
import type { AmqpMessage } from "../../model/message.ts";
import { ALTERNATE_EXCHANGE } from "../../model/policy-definition.ts";
import { routingKeysOf } from "../../model/routing-keys.ts";
import type { AmqpName, BindingSpec, ExchangeInfo } from "../../model/topology.ts";
import type { AmqpView } from "../../state/amqp-info.ts";
import type { AmqpQueue } from "../amqp-queue.ts";
import type { Origin, Route } from "../topology-port.ts";
import { type Binding, type BindingIndex, CREATE_INDEX } from "./binding-index.ts";

interface Indexed {
  readonly index: BindingIndex;
  /** The bindings that the index still lacks. Each message that finds some helps to add them. */
  missing: Iterator<Binding> | undefined;
}

type RouterView = Pick<AmqpView, "exchange" | "policyFor" | "bindingsFrom" | "nextId">;

interface Queues {
  queue(at: AmqpName): AmqpQueue | undefined;
  /** Finds only a queue with an id below `idLimit`. */
  storedQueue(at: AmqpName, idLimit: number): AmqpQueue | undefined;
}

/** The alternate exchange of an exchange, from its arguments or its policy. */
interface Alternate extends Authored {
  readonly of: AmqpName;
  /** The empty name means none. */
  readonly name: string;
}

export type Link = BindingSpec | Alternate;

export interface RouteGuard {
  /** Called only for a link that has authors. */
  refusal(link: Link, origin: Origin | undefined, toRead: readonly Permission[] | undefined): QuireError | undefined;
  /** Returns the permissions that the authors of all later links need for a message that has entered an exchange. */
  toReadIn?(exchange: ExchangeInfo, message: AmqpMessage): readonly Permission[] | undefined;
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
  readonly origin: Origin | undefined;
  /** From `origin`, or from `RouteGuard.toReadIn`. */
  toRead: readonly Permission[] | undefined;
  work: number;
  /** Whether the message was passed on to another exchange, even to one that is gone. */
  isIndirect: boolean;
  suspended: QuireError | undefined;
  /** The targets of the links that hold the message back. */
  owed: Map<AmqpQueue | ExchangeInfo, QuireError> | undefined;
}

const NONE_DELAYED: ReadonlySet<AmqpQueue> = new Set();
const WORK_PER_YIELD = 64;
/** The last walk does not yield, so that constant changes neither keep a message from its queues nor hide one. */
const WALKS_MAX = 3;

/** Counts one binding. */
const mustYield = (walk: Walk): boolean =>
  ++walk.work > amqpLimits.routedCopiesPerStep && walk.work % WORK_PER_YIELD === 0;

function routeOf({ queues, exchanges, work, suspended, owed }: Walk, delayed: ReadonlySet<AmqpQueue>): Route {
  // A target misses nothing if another link has reached it.
  const held =
    owed && [...owed].find(([target]) => !("spec" in target ? queues.has(target) : exchanges.has(target)))?.[1];
  return { queues: [...queues], delayed, exchanges, work, suspended, held };
}

/**
 * Finds the queues of a message, through stored bindings and those of temporary queues alike.
 *
 * A walk over thousands of bindings pauses for other work. As in RabbitMQ, an exchange uses the bindings that it has
 * when the message reaches it. If a stored binding is deleted while a message passes through several exchanges, its
 * walk begins again, so a queue that moves between two exchanges misses no message.
 *
 * The router keeps only an index for each exchange in use, and reads the stored bindings from the metadata. A snapshot
 * of the metadata therefore costs it nothing until the next message.
 */
export class Router {
  readonly #view: RouterView;
  readonly #queues: Queues;
  readonly #guard: RouteGuard;
  /** By the id of their exchange, which may arrive after them. */
  readonly #temporary = new SetsByKey<number, Binding>();
  /** An index is built for the first message of its exchange. */
  #indexes = new WeakMap<ExchangeInfo, Indexed>();
  #alternates = new WeakMap<ExchangeInfo, Alternate>();
  /** Counts the changes that may have ended a way to a stored queue. */
  #removals = 0;

  constructor(view: RouterView, queues: Queues, guard: RouteGuard) {
    this.#guard = guard;
    this.#view = view;
    this.#queues = queues;
  }

  add(binding: Binding): void {
    if (binding.queue !== undefined) this.#temporary.add(binding.exchangeId, binding);
    this.#indexWith(binding)?.add(binding);
  }

  delete(binding: Binding): void {
    if (binding.queue === undefined) this.#removals += 1;
    this.#temporary.delete(binding.exchangeId, binding);
    this.#indexWith(binding)?.delete(binding);
  }

  hasBindings(exchange: ExchangeInfo): boolean {
    return this.#view.bindingsFrom(exchange).size + this.#temporary.get(exchange.id).size > 0;
  }

  /** Scans the bindings of the exchange. */
  hasBinding(exchange: ExchangeInfo, spec: BindingSpec): boolean {
    const key = bindingKey(spec);
    for (const each of this.#bindingsOf(exchange))
      if (each.destination === spec.destination && bindingKey(each) === key) return true;
    return false;
  }

  /** A snapshot has replaced the stored objects. */
  replaced(): void {
    this.#indexes = new WeakMap();
    this.policiesChanged();
  }

  policiesChanged(): void {
    this.#removals += 1;
    this.#alternates = new WeakMap();
  }

  *route(start: ExchangeInfo, message: AmqpMessage, origin?: Origin): Sliced<Route> {
    const keys = routingKeysOf(message);
    if (start.name === "") return { queues: this.#named(start.vhost, keys), delayed: NONE_DELAYED };
    for (let walks = 1, work = 0; ; walks++) {
      const removals = this.#removals;
      const walk: Walk = {
        keys,
        message,
        queues: new Set(),
        exchanges: new Set<ExchangeInfo>().add(start),
        origin,
        toRead: origin !== undefined && "toRead" in origin ? origin.toRead : undefined,
        work,
        isIndirect: false,
        suspended: undefined,
        owed: undefined,
      };
      const route = walks === WALKS_MAX ? finish(this.#walk(walk)) : yield* this.#walk(walk);
      // A queue may have moved from an exchange that the walk had not reached to one that it had passed.
      if (!walk.isIndirect || removals === this.#removals) return route;
      work = walk.work;
    }
  }

  *#walk(walk: Walk): Sliced<Route> {
    let isDelayed = false;
    // A loop over a set also visits the elements that are added meanwhile, each once.
    for (const exchange of walk.exchanges) {
      if (exchange.type === "x-delayed-message") isDelayed = true;
      else yield* this.#visit(exchange, walk);
    }
    if (!isDelayed) return routeOf(walk, NONE_DELAYED);
    // Delaying exchanges come last, so that a queue which is also reached without them gets the message at once.
    const immediate = walk.queues.size;
    for (const exchange of walk.exchanges) yield* this.#visit(exchange, walk);
    return routeOf(walk, new Set([...walk.queues].slice(immediate)));
  }

  #named(vhost: string, names: readonly string[]): AmqpQueue[] {
    const queues: AmqpQueue[] = [];
    for (const name of names) {
      const queue = this.#queues.queue({ vhost, name });
      if (queue !== undefined) queues.push(queue);
    }
    return queues;
  }

  *#visit(reached: ExchangeInfo, walk: Walk): Sliced<void> {
    const { vhost } = reached;
    walk.toRead ??= this.#guard.toReadIn?.(reached, walk.message);
    let indexed = this.#indexOf(reached);
    for (; indexed?.missing !== undefined; indexed = this.#indexOf(reached)) {
      const next = indexed.missing.next();
      if (next.done === true) indexed.missing = undefined;
      else indexed.index.add(next.value);
      if (mustYield(walk)) yield;
    }
    const found: Binding[] = [];
    const test = indexed?.index.match(walk.keys, walk.message, found);
    walk.work += indexed?.index.work ?? 0;
    // A destination that is deleted and declared again during the walk has none of these bindings.
    const { nextId } = this.#view;
    let isBound = false;
    for (const binding of found) {
      if (mustYield(walk)) yield;
      if (test?.(binding) === false) continue;
      const { destinationType, destination: name, queue: temporary } = binding;
      const refusal = binding.authors && this.#guard.refusal(binding, walk.origin, walk.toRead);
      // A temporary queue promises nothing, so its publishers need not keep the message.
      if (refusal !== undefined && temporary === undefined) this.#leaveOut(binding, refusal, walk);
      if (refusal !== undefined) continue;
      isBound = true;
      const queue =
        destinationType === "queue" ? (temporary ?? this.#queues.storedQueue({ vhost, name }, nextId)) : undefined;
      if (queue !== undefined) walk.queues.add(queue);
      if (destinationType === "exchange") this.#follow({ vhost, name }, walk, nextId);
    }
    // The bindings of an exchange that was deleted meanwhile may have matched.
    if (isBound || this.#view.exchange(reached)?.id !== reached.id) return;
    const alternate = this.#alternateOf(reached);
    const refusal = alternate.authors && this.#guard.refusal(alternate, walk.origin, walk.toRead);
    if (refusal === undefined) this.#follow({ vhost, name: alternate.name }, walk);
    else this.#leaveOut(alternate, refusal, walk);
  }

  #leaveOut(link: Link, refusal: QuireError, walk: Walk): void {
    walk.suspended ??= refusal;
    if (!this.#guard.holdsBack(link)) return;
    const at =
      "source" in link ? { vhost: link.vhost, name: link.destination } : { vhost: link.of.vhost, name: link.name };
    const target =
      "source" in link && link.destinationType === "queue" ? this.#queues.queue(at) : this.#view.exchange(at);
    if (target !== undefined) walk.owed = (walk.owed ?? new Map()).set(target, refusal);
  }

  #follow(at: AmqpName, walk: Walk, idLimit = Number.POSITIVE_INFINITY): void {
    if (at.name === "") return;
    walk.isIndirect = true;
    const exchange = this.#view.exchange(at);
    if (exchange !== undefined && exchange.id < idLimit) walk.exchanges.add(exchange);
  }

  /** A snapshot may replace the object of the exchange during a walk, and only the present one follows changes. */
  #indexOf(reached: ExchangeInfo): Indexed | undefined {
    const exchange = this.#view.exchange(reached);
    if (exchange?.id !== reached.id) return undefined;
    const known = this.#indexes.get(exchange);
    if (known !== undefined || !this.hasBindings(exchange)) return known;
    const indexed = { index: CREATE_INDEX[routingTypeOf(exchange)](exchange), missing: this.#bindingsOf(exchange) };
    this.#indexes.set(exchange, indexed);
    return indexed;
  }

  #indexWith({ vhost, source, exchangeId }: Binding): BindingIndex | undefined {
    const exchange = this.#view.exchange({ vhost, name: source });
    return exchange?.id === exchangeId ? this.#indexes.get(exchange)?.index : undefined;
  }

  *#bindingsOf(exchange: ExchangeInfo): Generator<Binding> {
    yield* this.#view.bindingsFrom(exchange);
    yield* this.#temporary.get(exchange.id);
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
