/** The dialogs for the changes of a topic that problems advise. */
import { distinctName } from "../../../base/topics/display-name.ts";
import type { Advice } from "../model/advice.ts";
import { plural } from "../model/format.ts";
import { SIZE } from "../model/quantities.ts";
import { change } from "../parts/change.ts";
import { confirmChange } from "../parts/confirm.tsx";
import { cluster } from "../shell/cluster.ts";
import { pathOf } from "../shell/requests.ts";

/** Returns the name that the problem has for the topic. */
function shown(topic: string): string {
  const { problems = [] } = cluster.value.answer ?? {};
  const problem = problems.find((each) => each.topic === topic && !each.kind.startsWith("QUEUE_"));
  return distinctName({ topic, display: problem?.display });
}

const update = (topic: string, body: object) =>
  change(pathOf("topics", topic, "update"), body, `The topic ${shown(topic)} was changed`);

export function limitSize(topic: string, flags: Advice["flags"]): void {
  const { "retention-size": total = "", "local-retention-size": local = "", "segment-size": segment = "" } = flags;
  confirmChange({
    title: `Limit each partition of ${shown(topic)} to ${total || `${local} on disk`}?`,
    children: (
      <p>
        {total === ""
          ? "Older records stay in the object store, where reads are slower."
          : "Older records are deleted on all brokers, even if consumers have not processed them. " +
            "This cannot be undone."}
        {segment !== "" && ` The segment size becomes ${segment}.`}
      </p>
    ),
    action: "Limit the size",
    isDangerous: total !== "",
    run: update(topic, {
      settings: {
        retentionBytes: SIZE.parse(total),
        localRetentionBytes: SIZE.parse(local),
        segmentBytes: SIZE.parse(segment),
      },
    }),
  });
}

export function trimTopic(topic: string, { partition, before }: Advice["flags"]): void {
  const isAll = before === "latest" && partition === undefined;
  const body = isAll ? {} : { partition: Number(partition), beforeOffset: Number(before) };
  confirmChange({
    title: isAll
      ? `Delete all records of ${shown(topic)}?`
      : `Delete the records before offset ${before} in partition ${partition} of ${shown(topic)}?`,
    children: (
      <p>
        They are deleted even if consumers have not processed them, and queue groups lose the jobs and dead letters
        among them. This cannot be undone.
      </p>
    ),
    action: "Delete the records",
    isDangerous: true,
    run: change(pathOf("topics", topic, isAll ? "trim-all" : "trim"), body, "The records were deleted"),
  });
}

export const changeReplicas = (topic: string, replicas: number): void =>
  confirmChange({
    title: `Reduce ${shown(topic)} to ${plural(replicas, "replica")}?`,
    children: (
      <p>
        The other replicas are deleted, and both quorums become the majority. The topic then survives the loss of fewer
        brokers or disks.
      </p>
    ),
    action: "Reduce the replicas",
    isDangerous: true,
    run: change(
      pathOf("topics", topic, "update"),
      { replicas },
      `The replicas of ${shown(topic)} are being reduced. The page “Brokers” shows the moves`,
    ),
  });
