/**
 * For calls in which the broker finds the partitions for its client. After it has lost the metadata, the client would
 * never get the records of new ones.
 */
import { describeDisk } from "../base/cluster/disk-health.ts";
import { QuireError } from "../base/errors.ts";
import { onAbort } from "../base/on-abort.ts";
import type { ClusterView } from "../core/cluster/view.ts";
import type { ServerStream } from "../server/listener/grpc/server-stream.ts";

/** No topic has this name, so its watchers are called only for changes to the brokers and the controller. */
const NO_TOPIC = "";

function refusalOf(view: ClusterView): QuireError {
  const why = describeDisk(view.self, view.diskHealthOf(view.self));
  return new QuireError("SHUTTING_DOWN", `${why}; connect to another broker`);
}

/** @throws QuireError SHUTTING_DOWN if this broker has lost the metadata */
export function requireMetadata(view: ClusterView): void {
  if (view.hasLostMetadata) throw refusalOf(view);
}

/** Like `requireMetadata`, and ends the stream if the metadata is lost later. */
export function endWithMetadata(view: ClusterView, stream: Pick<ServerStream<never>, "context" | "shutdown">): void {
  requireMetadata(view);
  const unwatch = view.watch(() => {
    if (!view.hasLostMetadata) return;
    unwatch();
    stream.shutdown(refusalOf(view));
  }, NO_TOPIC);
  onAbort(stream.context.signal, unwatch);
}
