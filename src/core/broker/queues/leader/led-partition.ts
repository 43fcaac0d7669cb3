import type { Replica } from "../../../replica/replica-ports.ts";
import type { QueueServices } from "../queue-services.ts";
import type { QueueState } from "../state/queue-state.ts";
import type { JobBatches } from "./job-batches.ts";
import type { QueueWriter } from "./queue-writer.ts";

/** A partition during one term in which this broker leads it, as the parts of queue groups see it. */
export interface LedQueuePartition {
  readonly topic: string;
  readonly partition: number;
  readonly term: number;
  /** False after the term has ended. Code that has waited must check this. */
  readonly isLed: boolean;
  readonly replica: Replica;
  readonly state: QueueState;
  readonly writer: QueueWriter;
  readonly batches: JobBatches;
  readonly services: QueueServices;
  readonly intake: { mayReplace(offset: number): boolean };
  /** Must be called after jobs were granted. */
  granted(): void;
  /** Lets a resting partition tick again. */
  rouse(): void;
}
