import { countdown } from "../../../../base/call-context.ts";
import { QuireError } from "../../../../base/errors.ts";
import type { ServedQueueCluster } from "../../../../core/broker/queues/queues-port.ts";
import type { Closure } from "../../../../core/broker/queues/state/served-group-state.ts";
import type { QueueGroupInfo } from "../../../../core/cluster/queue-info.ts";
import { ownSessionCall } from "../../../../server/routing/streams/own-session-call.ts";
import { describeObject } from "../../model/amqp-refusals.ts";
import { messageOfRecord } from "../../model/message-record.ts";
import { amqpOf } from "../../state/local-amqp.ts";
import type { AmqpRouting } from "../amqp-routing.ts";
import { sendDeadLetters } from "../dead-letters/send-dead-letters.ts";

const DELETE_MS = 10_000;

/** Lets the queue groups of this broker reach the exchanges and the queues that they serve. */
export const servedQueues = (routing: AmqpRouting): ServedQueueCluster => ({
  async awaitDeadLetters({ amqp }) {
    return (await (amqp && routing.amqp.topology.queue(amqp))?.awaitDeadLetters?.(ownSessionCall())) ?? true;
  },
  expireQueue: (group) => deleteQueueOf(routing, group),
  deleteClosedQueue: (group, closure) => deleteQueueOf(routing, group, closure),
  async routeDeadLetters(served, letters) {
    // The route and its authors must be of one version of the metadata, which may have changed while the letters were
    // read.
    const queue = amqpOf(routing.view).queue(served);
    if (queue?.rules.deadLetterExchange === undefined)
      throw new QuireError("NOT_READY", `the dead-letter route of ${describeObject("queue", served)} has changed`);
    const dying = letters.map(({ record, reason, reached }) => ({
      message: messageOfRecord(record, queue.name),
      reason,
      reached,
    }));
    return await sendDeadLetters(routing, queue, queue.rules, dying);
  },
});

async function deleteQueueOf(
  { view, clock, amqp }: AmqpRouting,
  { id, topic }: QueueGroupInfo,
  closure?: Closure,
): Promise<void> {
  const queue = amqpOf(view)
    .queuesOfTopic(topic)
    .find(({ group }) => group === id);
  if (queue === undefined) return;
  const call = { ...ownSessionCall(), remainingMs: countdown(clock, DELETE_MS) };
  await amqp.topology.deleteQueue(
    queue,
    { ifUnused: false, ifEmpty: false, id: queue.id, ...(closure && { closure }) },
    { call, connection: undefined },
  );
}
