import { MIB } from "../../base/limits.ts";
import type { JobWatcher } from "../../core/broker/queues/queues-port.ts";
import type { ServerStream } from "../../server/listener/grpc/server-stream.ts";
import type { WatchJobsRequest, WatchJobsResponse } from "../../wire/generated/messages.ts";
import type { Init } from "../../wire/messages/messages.ts";
import { JOB_EVENT_KINDS } from "../../wire/messages/queue-messages.ts";
import type { Edge } from "../edge.ts";
import { queueIdField } from "./queue-fields.ts";

const WAITING_BYTES_MAX = 4 * MIB;
const EVENT_BYTES = 64;

/**
 * Serves a WatchJobs stream. Events that a slow client has no room for are counted and dropped, so that it never slows
 * jobs down.
 */
export function watchJobs(
  edge: Edge,
  { queueId }: WatchJobsRequest,
  stream: ServerStream<Init<WatchJobsResponse>>,
): void {
  const queue = edge.queues.queue(queueIdField(queueId, "queue_id"));
  let dropped = 0;
  const watcher: JobWatcher = {
    events(events, missed) {
      dropped += missed;
      if (stream.waitingBytes >= WAITING_BYTES_MAX) {
        dropped += events.length;
        return;
      }
      const bytes = events.reduce(
        (sum, { jobId, error }) => sum + EVENT_BYTES + jobId.length + error.length,
        EVENT_BYTES,
      );
      stream.write(
        { events: events.map((event) => ({ ...event, kind: JOB_EVENT_KINDS.indexOf(event.kind) })), missed: dropped },
        bytes,
      );
      dropped = 0;
    },
    end: (error) => stream.fail(error),
  };
  const heartbeat = (): void => watcher.events([], 0);
  stream.serve(
    { writable: () => void (dropped > 0 && heartbeat()), closed: () => void queue.watchers.delete(watcher) },
    WAITING_BYTES_MAX,
  );
  stream.onSilence(edge.limits.streamHeartbeatMs / 2, heartbeat);
  queue.watchers.add(watcher);
  heartbeat();
}
