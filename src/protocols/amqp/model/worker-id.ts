/**
 * The ids of the workers behind AMQP's consumers and gets. An id names the broker of the channel, so that a leader
 * notices when that broker is gone.
 */
import type { NodeId } from "../../../base/ids.ts";
import type { Random } from "../../../base/ports.ts";

const AMQP_WORKER = /^amqp\.(\d+)\./;

export const amqpWorkerId = (broker: NodeId, random: Random): string => `amqp.${broker}.${random.uuid().slice(0, 18)}`;

/** Returns undefined for a worker of another protocol. */
export function brokerOfWorker(workerId: string): NodeId | undefined {
  const digits = AMQP_WORKER.exec(workerId)?.[1];
  return digits === undefined ? undefined : (Number(digits) as NodeId);
}
