import type { Clock, Random } from "../../../../base/ports.ts";
import type { Scheduler } from "../../../../base/scheduler/scheduler.ts";
import type { QueuesAdmin } from "../../../../core/cluster/queue-info.ts";
import type { ClusterView } from "../../../../core/cluster/view.ts";
import type { AmqpQueue } from "../amqp-queue.ts";
import type { DyingMessage } from "../dead-letters/send-dead-letters.ts";
import type { SendLetters } from "./queue/dying-messages.ts";
import type { MemoryBudget } from "./queue/memory-budget.ts";
import type { BindingWatcher, RelayOptions, StoredTopology } from "./temporary-port.ts";

/** The parts of `Routing` that temporary queues use. */
export interface TemporaryRouting {
  readonly view: Pick<ClusterView, "self" | "controller" | "brokers" | "broker" | "isAlive" | "leader" | "watch">;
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
