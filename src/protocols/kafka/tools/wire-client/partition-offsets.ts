import { ListOffsetsClient, type ListOffsetsPartitionResponse } from "./generated/list-offsets.ts";
import type { KafkaCluster, KafkaPartition } from "./kafka-cluster.ts";
import { succeeded } from "./kafka-error.ts";

const QUERIES = {
  /** The log start offset. */
  earliest: { timestamp: -2, isolationLevel: 0 },
  /** The first offset of the oldest open transaction, or `latest` if there is none. */
  stable: { timestamp: -1, isolationLevel: 1 },
  /** The high watermark. */
  latest: { timestamp: -1, isolationLevel: 0 },
} as const;

export type OffsetKind = keyof typeof QUERIES;

/** The questions for one broker that are not sent yet. */
interface Round {
  readonly partitions: Map<string, Set<number>>;
  readonly answers: Promise<ReadonlyMap<string, ListOffsetsPartitionResponse>>;
}

/**
 * Asks leaders for the offsets of partitions. Questions that come at the same time share a request, so thousands of
 * idle partitions cost few requests.
 */
export class PartitionOffsets {
  readonly #cluster: KafkaCluster;
  readonly #rounds = new Map<string, Round>();

  constructor(cluster: KafkaCluster) {
    this.#cluster = cluster;
  }

  get(kind: OffsetKind, { topic, partition }: KafkaPartition): Promise<number> {
    return this.#cluster.retrying(async () => {
      const { partitions, answers } = this.#round(this.#cluster.leaderOf({ topic, partition }), kind);
      partitions.getOrInsertComputed(topic, () => new Set<number>()).add(partition);
      return succeeded(
        `asking for the ${kind} offset of ${topic}/${partition}`,
        (await answers).get(`${topic}/${partition}`),
      ).offset;
    });
  }

  #round(address: string, kind: OffsetKind): Round {
    const key = `${address} ${kind}`;
    const known = this.#rounds.get(key);
    if (known !== undefined) return known;
    const partitions: Round["partitions"] = new Map();
    const answers = new Promise<void>((resolve) => this.#cluster.clock.soon(resolve)).then(() => {
      this.#rounds.delete(key);
      return this.#ask(address, kind, partitions);
    });
    this.#rounds.set(key, { partitions, answers });
    return { partitions, answers };
  }

  async #ask(address: string, kind: OffsetKind, partitions: Round["partitions"]): Round["answers"] {
    const { timestamp, isolationLevel } = QUERIES[kind];
    const asked = [...partitions].map(([name, numbers]) => ({
      name,
      partitions: [...numbers].map((partitionIndex) => ({ partitionIndex, timestamp })),
    }));
    const { topics } = await this.#cluster.brokers.send(
      address,
      ListOffsetsClient,
      { replicaId: -1, isolationLevel, topics: asked },
      { minVersion: 2 },
    );
    return new Map(
      topics.flatMap((topic) =>
        topic.partitions.map((answer) => [`${topic.name}/${answer.partitionIndex}`, answer] as const),
      ),
    );
  }
}
