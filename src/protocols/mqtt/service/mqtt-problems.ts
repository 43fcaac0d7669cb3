import { sumOf } from "../../../base/algorithms/sum-of.ts";
import { formatDuration, formatShare, plural } from "../../../base/text/format.ts";
import type { BrokerReport } from "../../../core/links/broker-report.ts";
import type { Findings } from "../../../server/statistics/problems/findings.ts";
import type { Problem } from "../../../server/statistics/problems/problem.ts";
import { explainDrop, type MqttReport } from "../model/losses.ts";

/** The field is null in the report of a release without MQTT. */
type ReportWithMqtt = BrokerReport & { readonly mqtt?: MqttReport | null };

const NEARLY_FULL = 0.8;
const STUCK_MS = 30_000;

/** A hash spreads the sessions, so a cause affects all brokers alike, and is one problem. */
export function* mqttProblems({ now, seen }: Findings): Iterable<Problem> {
  const reports = now.brokers.flatMap(
    ({ report }: { readonly report?: ReportWithMqtt | undefined }) => report?.mqtt ?? [],
  );
  const waitMs = Math.max(...reports.map(({ outboxWaitMs }) => outboxWaitMs));
  if (waitMs >= STUCK_MS) {
    yield {
      kind: "MQTT_OUTBOX_STUCK",
      summary: `MQTT wills or messages with QoS 2 have waited ${formatDuration(waitMs)} for their topic`,
      remedy: "Check that the topics of `quire mqtt mappings` have leaders, enough replicas and disk space",
      sinceMs: seen.since("an MQTT outbox is stuck"),
    };
  }
  const fullness = Math.max(...reports.map((report) => report.fullness));
  if (fullness >= NEARLY_FULL) {
    yield {
      kind: "MQTT_COORDINATOR_FULL",
      summary:
        `An MQTT coordinator is ${formatShare(fullness)} full, ` +
        `and ${fullness < 1 ? "at 100 % " : ""}refuses new sessions and subscriptions`,
      remedy:
        "Delete unused sessions, which `quire mqtt clients --state offline` lists, and lower `mqtt.sessionExpiryMsMax`",
      sinceMs: seen.since("an MQTT coordinator is nearly full"),
    };
  }
  const losses = reports.flatMap((report) => report.losses);
  for (const [reason, some] of Map.groupBy(losses, (loss) => loss.reason)) {
    const { cause, remedy = "Read the logs of the brokers" } = explainDrop(reason);
    const count = sumOf(some, (loss) => loss.count);
    const summary = `Brokers dropped ${plural(count, "MQTT message")} (${reason}): ${cause}`;
    yield { kind: "MQTT_MESSAGES_LOST", summary, remedy, sinceMs: seen.since(`MQTT messages are lost: ${reason}`) };
  }
}
