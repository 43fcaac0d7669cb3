import type { Clock, Random } from "../../../../base/ports.js";
import type { Scheduler } from "../../../../base/scheduler/scheduler.js";
import type { QueuesAdmin } from "../../../../core/cluster/queue-info.js";
import type { ClusterView } from "../../../../core/cluster/view.js";
import type { AmqpQueue } from "../amqp-queue.js";
import type { DyingMessage } from "../dead-letters/send-dead-letters.js";
import type { SendLetters } from "./queue/dying-messages.js";
import type { MemoryBudget } from "./queue/memory-budget.js";
import type { BindingWatcher, RelayOptions, StoredTopology } from "./temporary-port.js";

/** The parts of `Routing` that temporary queues use. */
export interface TemporaryRouting {
  readonly view: Pick<
    ClusterView,
    "self" | "controller" | "featureLevel" | "featureLevelOf" | "brokers" | "broker" | "isAlive" | "leader" | "watch"
  >;
  readonly queuesAdmin: Pick<QueuesAdmin, "controllerLeadership" | "confirmController">;
  readonly clock: Clock;
  readonly scheduler: Pick<Scheduler, "of">;
  readonly random: Random;
  /** Without it, this broker sees no queue of another one. */
  readonly relay: RelayOptions | undefined;
}

/** The services that the classes of this folder share. */
export interface TemporaryParts {
  readonly routing: TemporaryRouting;
  readonly stored: StoredTopology;
  /** Identifies this process. */
  readonly start: string;
  readonly leaseMs: number;
  readonly budget: MemoryBudget;
  readonly feed: BindingWatcher;
  sendLetters(queue: AmqpQueue, letters: readonly DyingMessage[]): ReturnType<SendLetters>;
}
