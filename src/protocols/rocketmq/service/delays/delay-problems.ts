import { QUEUE_BEHIND_MS } from "../../../../base/queues/job-states.ts";
import { formatDuration } from "../../../../base/text/format.ts";
import { COMPANION_GROUP, companionOf, isCompanionGroup, targetOf } from "../../../../base/topics/companion-topic.ts";
import type { BrokerReport } from "../../../../core/links/broker-report.ts";
import type { Findings } from "../../../../server/statistics/problems/findings.ts";
import type { Problem } from "../../../../server/statistics/problems/problem.ts";

/** A target whose due messages cannot be moved. */
export interface StuckDelays {
  readonly topic: string;
  readonly why: string;
}

type ReportWithDelays = BrokerReport & { readonly stuckDelays?: readonly StuckDelays[] };

/** Longer than a failover. */
const STUCK_MS = 10_000;
const QUEUES_PER_STEP = 1_000;

export function* delayProblems({ now, seen }: Findings): Iterable<Problem | undefined> {
  const reports: readonly { readonly report?: ReportWithDelays | undefined }[] = now.brokers;
  const stuck = new Map(reports.flatMap(({ report }) => report?.stuckDelays ?? []).map((each) => [each.topic, each]));
  for (const { topic, why } of stuck.values()) {
    const sinceMs = seen.ongoingSince(`the delayed messages of ${topic} are stuck`, STUCK_MS);
    if (sinceMs === undefined) continue;
    yield {
      kind: "DELAYED_MESSAGES_STUCK",
      summary: `Topic ${topic} does not take its delayed messages: ${why}`,
      remedy:
        "Repair the cause; no message is lost. To list them, run " +
        `\`quire queue jobs ${COMPANION_GROUP} --topic ${companionOf(topic)}\``,
      sinceMs,
      topic,
    };
  }
  for (const [at, { info, oldestWaitingMs }] of now.queues.entries()) {
    if (at % QUEUES_PER_STEP === 0) yield undefined;
    if (oldestWaitingMs < QUEUE_BEHIND_MS || !isCompanionGroup(info) || info.settings.paused) continue;
    const topic = targetOf(info.topic);
    if (stuck.has(topic)) continue;
    yield {
      kind: "DELAYED_MESSAGES_STUCK",
      summary: `Delayed messages of topic ${topic} have been due for up to ${formatDuration(oldestWaitingMs)}`,
      remedy:
        "If the topic is a mirror's copy, check the mirror, or after a failover run " +
        `\`quire topic promote ${topic}\`, or with '*' for all topics. Otherwise look for an overloaded broker`,
      sinceMs: seen.since(`the delayed messages of ${topic} are late`),
      topic,
    };
  }
}
