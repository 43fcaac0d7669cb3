import { QuireError } from "../../../../base/errors.ts";
import { checkLevel } from "../../../../client/connection/check-level.ts";
import type { SourceTopic } from "../../../../tools/mirror/mirror-source.ts";
import { ApiVersionsClient } from "../wire-client/generated/api-versions.ts";
import { fetchGroupOffsets, listGroups } from "../wire-client/group-offsets.ts";
import type { KafkaCluster } from "../wire-client/kafka-cluster.ts";
import type { PartitionOffsets } from "../wire-client/partition-offsets.ts";

const SOFTWARE = { clientSoftwareName: "quire-mirror", clientSoftwareVersion: "1" };

/** Returns the feature level of a Quire cluster, and undefined for any other cluster. */
export async function quireLevelOf(cluster: KafkaCluster): Promise<number | undefined> {
  try {
    const answer = await cluster.askAny((address) =>
      cluster.brokers.send(address, ApiVersionsClient, SOFTWARE, { minVersion: 3, maxVersion: 3 }),
    );
    return answer.finalizedFeatures.find(({ name }) => name === "quire.feature.level")?.maxVersionLevel;
  } catch (thrown) {
    if (thrown instanceof QuireError && thrown.retry === "never") return undefined;
    throw thrown;
  }
}

export const jobsRefusal = (problem: string): QuireError =>
  new QuireError(
    "PRECONDITION_FAILED",
    `${problem}, and Kafka's protocol does not show delays and other job options; use --source-brokers, ` +
      "which also copies Kafka groups, or let all jobs run at once in the copy with --drop-job-options",
  );

/**
 * Keeps a mirror from beginning a topic with unfinished jobs through the Kafka listener of a Quire cluster, because
 * they may be delayed or postponed. Later delayed jobs are for the broker to refuse, see `DUE_ONLY_RACK`.
 */
export class KafkaJobGuard {
  readonly #cluster: KafkaCluster;
  readonly #offsets: PartitionOffsets;
  #isQuire: boolean | undefined;
  #admittedIds = new Set<string>();

  constructor(cluster: KafkaCluster, offsets: PartitionOffsets) {
    this.#cluster = cluster;
    this.#offsets = offsets;
  }

  /** Known after the first `admit`. */
  get isNeeded(): boolean {
    return this.#isQuire === true;
  }

  /** Gives the refused topics their `error`. @throws QuireError FEATURE_LEVEL_UNSUPPORTED */
  async admit(topics: readonly SourceTopic[]): Promise<readonly SourceTopic[]> {
    this.#isQuire ??= await this.#identify();
    if (!this.#isQuire) return topics;
    const unchecked = topics.filter(({ topicId, error }) => error === undefined && !this.#admittedIds.has(topicId));
    const busy =
      unchecked.length === 0 ? undefined : await this.#busyGroups(new Set(unchecked.map(({ name }) => name)));
    const checked = topics.map((topic) => {
      const group = busy?.get(topic.name);
      return group === undefined ? topic : { ...topic, error: jobsRefusal(`queue group ${group} has unfinished jobs`) };
    });
    this.#admittedIds = new Set(
      checked.flatMap(({ topicId, error }) => (error === undefined || this.#admittedIds.has(topicId) ? topicId : [])),
    );
    return checked;
  }

  /** Returns whether the cluster is one of Quire. Refuses one whose brokers may hand out delayed jobs in silence. */
  async #identify(): Promise<boolean> {
    const level = await quireLevelOf(this.#cluster);
    if (level === undefined) return false;
    const refusal = checkLevel(level, this.#cluster.addresses.join(", "));
    if (refusal !== undefined) throw refusal;
    return true;
  }

  /**
   * Returns a queue group with unfinished jobs for each topic that has one. Quire lists its queue groups if asked only
   * for share groups.
   */
  async #busyGroups(topics: ReadonlySet<string>): Promise<Map<string, string>> {
    const busy = new Map<string, string>();
    for (const group of await listGroups(this.#cluster, ["share"], ["share"])) {
      const positions = (await fetchGroupOffsets(this.#cluster, group, { isNative: true })).filter(({ topic }) =>
        topics.has(topic),
      );
      const ends = await Promise.all(
        positions.map(({ topic, partition }) => this.#offsets.get("stable", { topic, partition })),
      );
      for (const [at, { topic, offset }] of positions.entries()) if (offset < (ends[at] ?? 0)) busy.set(topic, group);
    }
    return busy;
  }
}
