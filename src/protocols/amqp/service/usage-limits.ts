/**
 * Enforces RabbitMQ's limits of virtual hosts and users in the whole cluster. A request under a limit asks the other
 * brokers for their counts, so a count needs no storage, and ends with its broker. As in RabbitMQ, simultaneous
 * requests on different brokers can pass a limit together. A broker that does not answer counts nothing, because its
 * clients are about to connect to the others.
 */

import { sumOf } from "../../../base/algorithms/sum-of.ts";
import { unreachable } from "../../../base/assert.ts";
import { countdown, ownCall } from "../../../base/call-context.ts";
import { toRefusal } from "../../../base/errors.ts";
import { onCluster } from "../../../server/routing/needs.ts";
import type { AskBroker } from "../../../server/routing/peers/peer-call.ts";
import { amqpLimits } from "../model/amqp-limits.ts";
import { queueLimitReached } from "../model/amqp-refusals.ts";
import type { AmqpName } from "../model/topology.ts";
import { limitsOfUser } from "../model/user-limits.ts";
import { amqpOf } from "../state/local-amqp.ts";
import type { AmqpRouting } from "./amqp-routing.ts";
import type { ConnectionOwner } from "./listed-channels.ts";

type Counted =
  | {
      readonly of: "vhost connections" | "temporary queues" | "user connections" | "user channels";
      readonly name: string;
    }
  | { readonly of: "channels" };

/**
 * Returns why a limit refuses the request, in RabbitMQ's words, or undefined. It counts this broker's share when it is
 * called, so the admission must follow at once.
 */
export type LimitCheck = () => string | undefined;

export class UsageLimits {
  readonly #routing: AmqpRouting;
  readonly #ask: AskBroker<{ readonly counted: Counted }, number>;

  /** `routing.amqp` need not exist yet. */
  constructor(routing: AmqpRouting) {
    this.#routing = routing;
    this.#ask = routing.peers.defineForBrokers({
      kind: "amqp-usage",
      writes: false,
      isFrequent: true,
      needs: () => [onCluster("describe")],
      answer: ({ counted }) => this.#own(counted),
    });
  }

  /** These two return undefined if no limit applies. */
  toConnect({ vhost, user }: ConnectionOwner): Promise<LimitCheck> | undefined {
    const { view } = this.#routing;
    const inVhost = this.#check(
      { of: "vhost connections", name: vhost },
      amqpOf(view).vhostDetails(vhost).maxConnections,
      (limit) => `access to vhost '${vhost}' refused for user '${user}': connection limit (${limit}) is reached`,
    );
    const ofUser = this.#check(
      { of: "user connections", name: user },
      limitsOfUser(view.access.user(user))["max-connections"],
      (limit) => `connection refused for user '${user}': user connection limit (${limit}) is reached`,
    );
    if (inVhost === undefined || ofUser === undefined) return inVhost ?? ofUser;
    return Promise.all([inVhost, ofUser]).then(
      ([first, second]) =>
        () =>
          first() ?? second(),
    );
  }

  toOpenChannel(user: string): Promise<LimitCheck> | undefined {
    return this.#check(
      { of: "user channels", name: user },
      limitsOfUser(this.#routing.view.access.user(user))["max-channels"],
      (limit) =>
        `number of channels opened for user '${user}' has reached the maximum allowed user limit of (${limit})`,
    );
  }

  /** The metadata checks the stored queues again, so they alone never pass the limit. @throws QuireError */
  async checkNewQueue(at: AmqpName): Promise<void> {
    const stored = amqpOf(this.#routing.view);
    const { maxQueues } = stored.vhostDetails(at.vhost);
    if (maxQueues === undefined) return;
    const counted: Counted = { of: "temporary queues", name: at.vhost };
    const count = sumOf(await this.#others(counted), (each) => each ?? 0) + this.#own(counted);
    // Another client may have declared the same queue meanwhile.
    if (count + stored.queueCount(at.vhost) >= maxQueues && this.#routing.amqp.topology.queue(at) === undefined)
      throw queueLimitReached(at, maxQueues);
  }

  /** Returns the number of channels in the cluster. Undefined if a connected broker does not answer. */
  async channels(): Promise<number | undefined> {
    const others = await this.#others({ of: "channels" });
    return others.includes(undefined) ? undefined : sumOf(others, Number) + this.#own({ of: "channels" });
  }

  #check(
    counted: Counted,
    limit: number | undefined,
    refusal: (limit: number) => string,
  ): Promise<LimitCheck> | undefined {
    if (limit === undefined) return undefined;
    return this.#others(counted).then(
      (others) => () => (sumOf(others, (each) => each ?? 0) + this.#own(counted) >= limit ? refusal(limit) : undefined),
    );
  }

  #others(counted: Counted): Promise<(number | undefined)[]> {
    const { view, clock } = this.#routing;
    const call = ownCall(countdown(clock, amqpLimits.usageMs));
    const others = view.brokers().filter(({ nodeId }) => nodeId !== view.self && view.isAlive(nodeId));
    return Promise.all(
      others.map(({ nodeId }) =>
        this.#ask(nodeId, { counted }, call).catch((thrown: unknown) => void toRefusal(thrown)),
      ),
    );
  }

  #own(counted: Counted): number {
    const { temporary } = this.#routing.amqp;
    switch (counted.of) {
      case "vhost connections":
        return temporary.channels.connectionsIn(counted.name);
      case "user connections":
        return temporary.channels.connectionsOf(counted.name);
      case "user channels":
        return temporary.channels.channelsOf(counted.name);
      case "channels":
        return temporary.channels.channelsOf(undefined);
      case "temporary queues":
        return temporary.ownCount(counted.name);
      default:
        return unreachable(counted);
    }
  }
}
