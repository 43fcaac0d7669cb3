/** Pauses the commits of all coordinators for a backup. */
import type { CallContext } from "../../../base/call-context.ts";
import { COORDINATOR_PARTITIONS, COORDINATOR_TOPIC } from "../../../base/topics/coordinator-topic.ts";
import type { Routing } from "../routing.ts";
import { askLeader } from "./ask-leaders.ts";
import { ensureCoordinators } from "./coordinators.ts";

const coordinators = Array.from({ length: COORDINATOR_PARTITIONS }, (_, partition) => ({
  topic: COORDINATOR_TOPIC,
  partition,
}));

/** Returns a token that changes with every commit. After a failure, the other coordinators do not stay paused. */
export async function pauseCommits(routing: Routing, pauseMs: number, context: CallContext): Promise<string> {
  await ensureCoordinators(routing, context);
  const pauses = coordinators.map((at) => askLeader(routing, { kind: "pause", ...at, pauseMs }, context));
  try {
    return (await Promise.all(pauses)).join();
  } catch (thrown) {
    await Promise.allSettled(coordinators.map((at) => askLeader(routing, { kind: "resume", ...at }, context)));
    throw thrown;
  }
}

/** Returns the token as it was at the end of the pause. */
export async function resumeCommits(routing: Routing, context: CallContext): Promise<string> {
  if (routing.view.topic(COORDINATOR_TOPIC) === undefined) return "";
  return (await Promise.all(coordinators.map((at) => askLeader(routing, { kind: "resume", ...at }, context)))).join();
}
