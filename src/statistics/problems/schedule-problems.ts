import type { Findings } from "./findings.js";
import type { Problem } from "./problem.js";

/** Finds the schedules that the leader of their partition cannot interpret. */
export function* scheduleProblems({ now, seen }: Findings): Iterable<Problem> {
  for (const { info, report } of now.brokers) {
    for (const { topic, partition, name, why } of report?.heldSchedules ?? []) {
      yield {
        kind: "SCHEDULE_HELD",
        summary: `Schedule ${name} of topic ${topic} appends nothing while broker ${info.nodeId} leads partition ${partition}, because ${why}`,
        remedy: `Run a newer Node on broker ${info.nodeId}, or give the schedule another time zone or expression with \`quire schedule set\``,
        sinceMs: seen.since(`schedule ${name} of ${topic} is held`),
        nodeId: info.nodeId,
        topic,
      };
    }
  }
}
