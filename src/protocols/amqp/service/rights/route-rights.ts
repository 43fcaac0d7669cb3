/** Checks the authors of routes while messages move. */
import { implied, type Permission } from "../../../../base/access/access.ts";
import type { Authors } from "../../../../base/access/authors.ts";
import { onQueue } from "../../../../base/access/scoped-rule-names.ts";
import type { QuireError } from "../../../../base/errors.ts";
import type { AuthoredRoute, Suspension } from "../../../../server/security/author-rights.ts";
import { describeObject } from "../../model/amqp-refusals.ts";
import type { AmqpMessage } from "../../model/message.ts";
import type { AmqpQueueSpec, ExchangeInfo, QueueRules } from "../../model/topology.ts";
import { amqpOf } from "../../state/local-amqp.ts";
import type { AmqpQueue } from "../amqp-queue.ts";
import type { AmqpRouting } from "../amqp-routing.ts";
import { hasLeftMqtt } from "../dead-letters/has-left-mqtt.ts";
import type { Link, RouteGuard } from "../topology/router.ts";
import type { Origin, Route } from "../topology-port.ts";
import {
  directsDeadLetters,
  onTopicOf,
  toAlternate,
  toBind,
  toDeadLetter,
  toPass,
  toReach,
  toUseQueue,
} from "./route-needs.ts";

type Parts = Pick<AmqpRouting, "view" | "authorRights" | "amqp" | "dataPlane">;

interface Verdict {
  /** The authors for which the verdict holds. */
  readonly authors: Authors;
  readonly suspension: Suspension | undefined;
  readonly hasDenials: boolean;
  /** Set by the first MQTT message that the authors are denied. */
  skipping?: Suspension | undefined;
}

/** The router replaces the object of an alternate exchange whenever a policy changes. */
const keyOf = (link: Link): object => ("source" in link ? link : link.of);

/**
 * Checks bindings and alternate exchanges. Each costs a message one lookup, until the rules change.
 *
 * A suspended binding refuses confirmed messages, but only for `amqp.suspendedRouteMs`. A confirm promises the message
 * to every bound queue, and the suspension may be a mistake, such as a user that was deleted before its successor
 * started. Without an end, a revoked subscriber would stop the publishers for ever. Afterwards the binding counts as
 * absent, and stays reported.
 *
 * Each broker measures that time itself, from the first message. A binding that is rarely used therefore also refuses
 * before it skips, and nothing is replicated. A restart begins the time again.
 */
export class RouteRights implements RouteGuard {
  readonly #parts: Parts & Pick<AmqpRouting, "time" | "amqpConfig">;
  /** For one version of the rules. */
  #verdicts = new WeakMap<Link, Verdict>();
  #version = -1;
  /** The suspended links of stored objects, with the time of their first message on this broker. */
  readonly #suspended = new Map<object, { readonly link: Link; readonly sinceMs: number }>();
  #isWatching = false;

  constructor(parts: Parts & Pick<AmqpRouting, "time" | "amqpConfig">) {
    this.#parts = parts;
  }

  refusal(link: Link, origin: Origin | undefined, toRead: readonly Permission[] | undefined): QuireError | undefined {
    const verdict = this.#verdictOn(link);
    const { suspension, hasDenials } = verdict;
    if (suspension !== undefined) return suspension.refuse();
    const { view, authorRights } = this.#parts;
    if (toRead !== undefined && !authorRights.allows(link.authors, toRead)) {
      verdict.skipping ??= authorRights.skipping(routeOf(link), toRead);
      return verdict.skipping?.refuse();
    }
    if (!hasDenials || origin === undefined || "toRead" in origin) return undefined;
    // Otherwise a user who is denied a queue could collect its messages from a shared dead-letter exchange.
    return authorRights.refusal(routeOf(link), [
      ...this.#needsOf(link),
      ...toUseQueue(amqpOf(view), "read", origin).map(implied),
    ]);
  }

  /** Every message in the exchange of MQTT has an MQTT topic, whichever client has published it. */
  toReadIn(exchange: ExchangeInfo, message: AmqpMessage): readonly Permission[] | undefined {
    return this.#parts.amqp.subscribers?.needsIn(exchange, "read", message);
  }

  holdsBack(link: Link): boolean {
    const { view, time, amqpConfig } = this.#parts;
    // A user who is only denied the origin of a dead letter may bind again and again, and must not delay it each time.
    if (this.#verdictOn(link).suspension === undefined) return false;
    if (!this.#isWatching) view.access.watch(() => this.#forgetResumed());
    this.#isWatching = true;
    const nowMs = time.now().latestMs;
    const sinceMs = this.#suspended.get(keyOf(link))?.sinceMs;
    if (sinceMs === undefined) this.#suspended.set(keyOf(link), { link, sinceMs: nowMs });
    return nowMs - (sinceMs ?? nowMs) < amqpConfig.suspendedRouteMs;
  }

  #verdictOn(link: Link): Verdict {
    const { view, authorRights } = this.#parts;
    const { authors } = link;
    if (this.#version !== view.access.version) [this.#version, this.#verdicts] = [view.access.version, new WeakMap()];
    const known = this.#verdicts.get(link);
    if (known !== undefined && known.authors === authors) return known;
    const verdict = {
      authors,
      suspension: authorRights.suspension(routeOf(link), this.#needsOf(link)),
      hasDenials: authorRights.hasDenials(authors),
    };
    this.#verdicts.set(link, verdict);
    if (verdict.suspension === undefined) this.#suspended.delete(keyOf(link));
    return verdict;
  }

  /** A link that is suspended again gets the full time, even if no message has passed it in between. */
  #forgetResumed(): void {
    const { view, authorRights } = this.#parts;
    for (const [key, { link }] of this.#suspended) {
      const present = "source" in link ? amqpOf(view).binding(link) : amqpOf(view).exchange(link.of);
      if (present !== key || authorRights.allows(link.authors, this.#needsOf(link))) this.#suspended.delete(key);
    }
  }

  #needsOf(link: Link): Permission[] {
    return "source" in link ? toBind(amqpOf(this.#parts.view), link) : toAlternate(link.of, link.name);
  }
}

function routeOf(link: Link): AuthoredRoute {
  const { authors } = link;
  if (!("source" in link))
    return {
      kind: "alternate-exchange",
      title: `the alternate exchange of ${describeObject("exchange", link.of)}`,
      authors,
    };
  const { vhost, source, destination: name, destinationType } = link;
  return {
    kind: "binding",
    title: `the binding from exchange '${source}' to ${describeObject(destinationType, { vhost, name })}`,
    authors,
  };
}

/** Checks the dead letters that leave a queue together. It remembers its decisions, so it must not be kept. */
export class DeadLetterRights {
  readonly #parts: Parts;
  /** An argument may name the exchange, and a policy the routing key. The authors of both then need the permissions. */
  readonly #routes: readonly AuthoredRoute[];
  readonly #needed: readonly Permission[];
  readonly #isDirect: boolean;
  readonly #decisions = new Map<object, QuireError | undefined>();

  constructor(parts: Parts, queue: AmqpQueueSpec, { type, deadLetterExchange = "" }: QueueRules) {
    const amqp = amqpOf(parts.view);
    const policy = amqp.policyFor(type, queue);
    const [kind, title] = [
      "dead-letter-exchange",
      `the dead-letter route of ${describeObject("queue", queue)}`,
    ] as const;
    const ofPolicy =
      policy !== undefined && directsDeadLetters(policy, queue)
        ? [{ kind, title: `${title} from policy '${policy.name}'`, authors: policy.authors }]
        : [];
    this.#parts = parts;
    this.#routes = [{ kind, title, authors: queue.authors }, ...ofPolicy].filter(
      ({ authors }) => authors !== undefined,
    );
    this.#needed = toDeadLetter(amqp, queue, deadLetterExchange);
    this.#isDirect = deadLetterExchange === "";
  }

  /** Also refuses a letter without a target if the source is denied, because it would be discarded. */
  refusal({ queues, exchanges = [] }: Pick<Route, "queues" | "exchanges">): QuireError | undefined {
    if (this.#routes.length === 0) return undefined;
    let refusal = this.#decide(this, () => []);
    for (const exchange of exchanges) refusal ??= this.#decide(exchange, () => [toPass(exchange)]);
    for (const queue of queues) refusal ??= this.#decide(queue, (authors) => this.#toEnter(queue, authors));
    return refusal;
  }

  /** The routing key of a letter is an MQTT topic in the exchange of MQTT, and in a queue on a mapped topic. */
  nameRefusal(
    message: AmqpMessage,
    { queues, exchanges = [] }: Pick<Route, "queues" | "exchanges">,
  ): QuireError | undefined {
    if (this.#routes.length === 0) return undefined;
    const { amqp, dataPlane, authorRights } = this.#parts;
    const needed = [...exchanges].flatMap((exchange) => amqp.subscribers?.needsIn(exchange, "write", message) ?? []);
    const mapped = queues.find(
      ({ topic }) => topic !== undefined && dataPlane.parts.subscribers?.reads(topic) === true,
    );
    if (mapped !== undefined && !hasLeftMqtt(this.#parts, mapped.spec.vhost, message))
      needed.push(implied({ operation: "write", resource: "mqtt", name: message.routingKey }));
    let refusal: QuireError | undefined;
    if (needed.length > 0) for (const route of this.#routes) refusal ??= authorRights.refusal(route, needed);
    return refusal;
  }

  #decide(subject: object, needsOf: (authors: Authors) => Permission[]): QuireError | undefined {
    if (this.#decisions.has(subject)) return this.#decisions.get(subject);
    let refusal: QuireError | undefined;
    for (const route of this.#routes)
      refusal ??= this.#parts.authorRights.refusal(route, [...this.#needed, ...needsOf(route.authors)]);
    this.#decisions.set(subject, refusal);
    return refusal;
  }

  /**
   * The author of a binding has opened an adopted topic to its exchange. The default exchange has no such author, so a
   * rule for the queue or topic is needed.
   */
  #toEnter(queue: AmqpQueue, authors: Authors): Permission[] {
    const { view, authorRights } = this.#parts;
    const { spec } = queue;
    const reach = toReach(queue);
    if (!this.#isDirect) return reach;
    const onTarget = [onQueue("write", spec), onQueue("create", spec)].find((each) =>
      authorRights.allows(authors, [...this.#needed, ...reach, each]),
    );
    return onTarget === undefined ? [...reach, ...onTopicOf(amqpOf(view), "write", spec)] : reach;
  }
}
