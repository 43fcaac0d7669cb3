import { type CallContext, maySee } from "../../base/call-context.ts";
import type { ClusterView } from "../../core/cluster/view.ts";

/** The part of the cluster view from which lists of topics are made. */
type TopicsView = Pick<ClusterView, "topics" | "topic">;

/** Returns a view without the topics that the caller may not describe. */
export function visibleTopics(view: TopicsView, context: CallContext): TopicsView {
  if (context.permissions === undefined) return view;
  return {
    topics: () => view.topics().filter(({ name }) => maySee(context, "topic", name)),
    topic: (name) => (maySee(context, "topic", name) ? view.topic(name) : undefined),
  };
}
