import { AUTHORS_DENIED } from "../../../base/queues/schedule-rules.ts";
import type { Findings } from "./findings.ts";
import type { Problem } from "./problem.ts";

/** A shorter hold is the purpose of `overlap`. */
const HELD_BACK_MS = 3_600_000;

/** Finds the schedules that the leader of their partition cannot interpret, or that one job has held back for long. */
export function* scheduleProblems({ now, seen }: Findings): Iterable<Problem> {
  for (const { info, report } of now.brokers) {
    for (const { topic, partition, name, why, heldBy } of report?.heldSchedules ?? []) {
      if (heldBy) {
        const summary =
          `Schedule ${name} of topic ${topic} has been held back for over an hour, ` +
          `because its job ${partition}:${heldBy.offset} is unfinished`;
        const remedy = `Start a worker or cancel the job; \`quire schedule list --topic ${topic}\` names the queue group`;
        if (now.measuredMs - heldBy.sinceMs > HELD_BACK_MS)
          yield { kind: "SCHEDULE_HELD", summary, remedy, sinceMs: heldBy.sinceMs, topic };
        continue;
      }
      // `routeProblems` reports it.
      if (why === AUTHORS_DENIED) continue;
      yield {
        kind: "SCHEDULE_HELD",
        summary:
          `Schedule ${name} of topic ${topic} appends nothing while broker ` +
          `${info.nodeId} leads partition ${partition}, because ${why}`,
        remedy:
          `Run a newer Node on broker ${info.nodeId}, ` +
          `or give the schedule another time zone or expression with \`quire schedule set\``,
        sinceMs: seen.since(`schedule ${name} of ${topic} is held`),
        nodeId: info.nodeId,
        topic,
      };
    }
  }
}
