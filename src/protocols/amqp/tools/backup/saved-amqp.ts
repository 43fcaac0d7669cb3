/** AMQP's part of a manifest. */

import type { WithAuthorship } from "../../../../base/access/authors.ts";
import type { Manifest, TopicBackup } from "../../../../tools/backup/manifest.ts";
import type { NamedRoute } from "../../../../tools/state-kinds/authored-routes.ts";
import type { Packed } from "../../model/packed.ts";
import type {
  AmqpQueueSpec,
  BindingSpec,
  ExchangeSpec,
  FormerTtl,
  PolicySpec,
  QueueType,
  VhostDetails,
} from "../../model/topology.ts";
import { amqpRoutes } from "../authored-routes.ts";

export interface AmqpQueueBackup extends Packed<Omit<AmqpQueueSpec, "exclusive" | "autoDelete">>, WithAuthorship {
  readonly autoDelete?: true;
  /** The name of the policy that applied to it. */
  readonly policy?: string | undefined;
  /** The name of its queue group. A stream has none. */
  readonly group?: string | undefined;
  readonly ownsTopic: boolean;
  /**
   * The TTLs with which its messages have arrived. The last one is that at the time of the backup. Absent below feature
   * level 10.
   */
  readonly ttls?: readonly FormerTtl[];
  /** The bindings that lead to the queue. */
  readonly bindings: readonly (Packed<BindingSpec> & WithAuthorship)[];
}

/** The AMQP objects that belong to no topic. */
export interface AmqpBackup {
  readonly vhosts: readonly string[];
  /** These two are by virtual host. Absent means none. */
  readonly defaultQueueTypes?: readonly (readonly [string, QueueType])[];
  readonly details?: readonly (readonly [string, VhostDetails])[];
  readonly policies: readonly (PolicySpec & WithAuthorship)[];
  readonly exchanges: readonly (Packed<ExchangeSpec> & WithAuthorship)[];
  /** The bindings that lead to an exchange. */
  readonly bindings: readonly (Packed<BindingSpec> & WithAuthorship)[];
}

export const objectsIn = (manifest: Manifest | undefined) => manifest?.amqp as AmqpBackup | undefined;

export const queuesIn = (topic: Pick<TopicBackup, "amqpQueues"> | undefined) =>
  (topic?.amqpQueues ?? []) as readonly AmqpQueueBackup[];

export const savedRoutes = (
  { policies, exchanges, bindings }: AmqpBackup,
  queues: readonly AmqpQueueBackup[],
): NamedRoute[] =>
  amqpRoutes({
    policy: policies,
    exchange: exchanges,
    queue: queues,
    binding: [...bindings, ...queues.flatMap((queue) => queue.bindings)],
  });
