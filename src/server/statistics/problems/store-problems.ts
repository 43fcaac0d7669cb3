import { MOVED_ADVICE } from "../../../base/store-failures.ts";
import { capitalized } from "../../../base/text/capitalized.ts";
import { formatBytes, formatDuration, plural } from "../../../base/text/format.ts";
import { sumTiers } from "../../../base/topics/tier-sums.ts";
import type { BrokerState, Snapshot } from "../snapshot.ts";
import type { Findings } from "./findings.ts";
import type { Problem } from "./problem.ts";
import { listedTopic, topicArguments, topicTitle } from "./topic-names.ts";

/** Object stores fail single requests routinely. */
const FAILING_MS = 15_000;
const FAILED_REQUESTS_MIN = 5;
/** The time beyond `tiering.uploadAfterMs`. */
const OVERDUE_MS = 600_000;

export const storeProblems = (findings: Findings): Problem[] => [
  ...damaged(findings),
  ...missing(findings),
  ...failing(findings),
  ...behind(findings),
];

function* damaged({ now, seen, names }: Findings): Iterable<Problem> {
  const objects = now.brokers.flatMap(({ report }) => report?.store?.damaged ?? []);
  for (const [topic, [first, ...others]] of Map.groupBy(objects, (object) => object.topic)) {
    if (first === undefined) continue;
    const { key, partition, startOffset, endOffset } = first;
    const offsets = endOffset > startOffset ? `offsets ${startOffset} to ${endOffset - 1}` : "entries";
    const more = others.length === 0 ? "" : `, like ${plural(others.length, "other object")}`;
    yield {
      kind: "STORE_DAMAGED",
      summary:
        `The object ${key}, with ${offsets} of ${listedTopic(topic, { names })}/${partition}, ` +
        `is missing or damaged in the store${more}`,
      remedy:
        "A broker that still has the records repairs it; otherwise check that tiering.store names the right store, " +
        "then restore it from a version or copy of the bucket, " +
        "or give up all records up to its end with " +
        `\`quire topic trim ${topicArguments(topic, { names })} --partition ${partition} --before ${endOffset}\``,
      sinceMs: seen.since(`topic ${topic} has damaged objects`),
      topic,
    };
  }
}

function* missing({ now, seen, names }: Findings): Iterable<Problem> {
  for (const { info, report } of now.brokers) {
    const led = report?.store ? undefined : report?.topics.find(({ tier }) => tier);
    if (led === undefined) continue;
    const { nodeId } = info;
    yield {
      kind: "STORE_MISSING",
      summary:
        `Broker ${nodeId} leads partitions of the tiered ${topicTitle(led.topic, { names })} ` +
        "without an object store, so it neither uploads records nor serves their history",
      remedy: `Set tiering.store on broker ${nodeId} as on the others, and restart it`,
      sinceMs: seen.since(`broker ${nodeId} has no store`),
      nodeId,
    };
  }
}

/** The counts of requests reveal a store that fails readers while nothing is uploaded. */
function failureOf({ info, report }: BrokerState, earlier: Snapshot): string | undefined {
  if (!report?.store) return undefined;
  const { failure, failingMs, counts } = report.store;
  if (failingMs >= FAILING_MS) return failure;
  const former = earlier.brokers.find((broker) => broker.info.nodeId === info.nodeId)?.report;
  if (!former?.store || former.startedMs !== report.startedMs) return undefined;
  const failed = counts.failedRequests - former.store.counts.failedRequests;
  const all = counts.requests - former.store.counts.requests;
  return failed >= FAILED_REQUESTS_MIN && failed === all
    ? failure || `its last ${plural(failed, "request")} failed`
    : undefined;
}

function* failing({ now, earlier, seen }: Findings): Iterable<Problem> {
  const brokers = now.brokers.filter((broker) => failureOf(broker, earlier) !== undefined);
  const [first] = brokers;
  if (first === undefined) return;
  const names = `${brokers.length === 1 ? "Broker" : "Brokers"} ${brokers.map(({ info }) => info.nodeId).join(", ")}`;
  const sinceMs = seen.since("the store fails");
  if (failureOf(first, earlier) === MOVED_ADVICE) {
    const summary =
      "The object store keeps expired objects, because a data folder was copied or a broker has a new address";
    return yield {
      kind: "STORE_FAILING",
      summary,
      remedy: "In the cluster that shall keep the store, run `quire restore --attach --take-over`",
      sinceMs,
    };
  }
  yield {
    kind: "STORE_FAILING",
    summary:
      `${names} cannot use the object store, so new records stay on the disks and history may be unreadable: ` +
      `${failureOf(first, earlier)}`,
    remedy:
      `Run \`quire doctor\` with the settings of broker ${first.info.nodeId}, ` +
      "and repair the store or its credentials before the disks fill",
    sinceMs,
  };
}

function* behind({ now, earlier, seen, names }: Findings): Iterable<Problem> {
  const late = now.brokers.flatMap((broker) => {
    const { store, topics = [] } = broker.report ?? {};
    return store && failureOf(broker, earlier) === undefined
      ? topics.filter(({ tier }) => tier && tier.lagMs >= store.uploadAfterMs + OVERDUE_MS)
      : [];
  });
  for (const [topic, reports] of Map.groupBy(late, (report) => report.topic)) {
    const { lagBytes, lagMs } = sumTiers(reports) ?? {};
    yield {
      kind: "STORE_BEHIND",
      summary:
        `${capitalized(topicTitle(topic, { names }))} has ${formatBytes(lagBytes)} ` +
        `that have waited up to ${formatDuration(lagMs)} ` +
        "for their upload, and cannot leave the disks",
      remedy:
        "Compare the bandwidth to the store with the topic's traffic, and run `quire transaction list`, " +
        "because uploads wait for open transactions",
      sinceMs: seen.since(`the uploads of topic ${topic} are behind`),
      topic,
    };
  }
}
