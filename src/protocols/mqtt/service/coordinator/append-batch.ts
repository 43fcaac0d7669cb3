/** Appends a batch of the outbox to its source. */
import { countdown, ownCall } from "../../../../base/call-context.ts";
import { QuireError } from "../../../../base/errors.ts";
import type { ReplicaSetId } from "../../../../base/ids.ts";
import { append } from "../../../../server/routing/append.ts";
import { jobsOf, type PartitionAppend } from "../../../../server/routing/plain-record.ts";
import { otherBroker } from "../../../../server/routing/remote-broker.ts";
import type { MqttRouting } from "../mqtt-routing.ts";

const APPEND_MS_MAX = 3_000;

/**
 * The batch must be idempotent. It first tries the broker's Produce stream, where the batches of all coordinators share
 * a message. After a failure or a change of the leader, `append` finds the leader and judges the error.
 *
 * @throws QuireError
 */
export async function appendBatch(
  routing: MqttRouting,
  source: ReplicaSetId,
  request: PartitionAppend,
  signal: AbortSignal,
): Promise<void> {
  if (await isRelayed(routing, source, request)) return;
  signal.throwIfAborted();
  await append(routing, request, ownCall(countdown(routing.clock, APPEND_MS_MAX), signal));
}

function isRelayed(
  { view, clock, writer: { relay } }: MqttRouting,
  source: ReplicaSetId,
  { topic, topicId, partition, acks, batch, records }: PartitionAppend,
): Promise<boolean> | false {
  const remoteLeader = () => otherBroker(view, view.leader(source)?.nodeId);
  const leader = remoteLeader();
  if (leader === undefined) return false;
  const jobs = records.some(({ job }) => job != null) ? jobsOf(records) : undefined;
  const request = { topic, topicId, partition, acks, timeoutMs: APPEND_MS_MAX, batch, jobs };
  return new Promise((resolve) => {
    const end = (isAppended: boolean): void => {
      timer.cancel();
      unwatch();
      cancel();
      resolve(isAppended);
    };
    const timer = clock.after(APPEND_MS_MAX, () => end(false));
    // A silent broker does not end the stream, and its successor may be elected long before the timer.
    const unwatch = view.watch(() => (remoteLeader()?.nodeId === leader.nodeId ? undefined : end(false)));
    const cancel = relay.produce(leader, request, (outcome) => end(!(outcome instanceof QuireError)));
    clock.soon(() => relay.flush());
  });
}
