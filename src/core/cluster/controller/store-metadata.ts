import { sumOf } from "../../../base/algorithms/sum-of.ts";
import { QuireError } from "../../../base/errors.ts";
import { MIB } from "../../../base/limits.ts";
import { checkTopicName } from "../../../base/names.ts";
import type { Attachment, StoreMetadata } from "../store-info.ts";
import type { ControllerOptions } from "./controller.ts";
import { MetadataLeader } from "./metadata-leader.ts";
import { candidatesFor, place } from "./placement.ts";

/** The limits for the seed of a partition, and for those of a topic. A usual seed has a few KiB. */
const SEED_BYTES_MAX = 6 * MIB;
const SEEDS_BYTES_MAX = 64 * MIB;

type Options = Pick<ControllerOptions, "view" | "machine" | "host" | "random" | "logger">;

export function storeMetadata(options: Options): StoreMetadata {
  const leader = new MetadataLeader(options);
  return {
    notes: () => options.machine.state.sections.store,
    checkController: () => void leader.check(),
    change: (change) => leader.propose({ kind: "change-store-notes", ...change }),
    attach: (attachment) => leader.confirmRefusals(() => attach(leader, options, attachment)),
  };
}

async function attach(
  leader: MetadataLeader,
  { view, machine, random, logger }: Options,
  { topic, seeds, replaces, validateOnly }: Attachment,
): Promise<void> {
  const { topicId, createdMs, version, isReadOnly, name, partitions, replicas, writeQuorum, readQuorum, settings } =
    topic;
  const spec = { name, partitions, replicas, writeQuorum, readQuorum, settings };
  const { sections } = machine.state;
  checkTopicName(name);
  checkSizes(name, seeds);
  const placements = place({
    partitions,
    replicas,
    candidates: candidatesFor(replicas, view, (nodeId) => view.loadOf(nodeId)),
    rotation: random.below(65_536),
  });
  if (replaces?.name !== name) sections.topics.checkCreate(spec, placements, sections);
  if (validateOnly) return;
  if (sumOf([...sections.store.seeds.values()], (seed) => seed?.state.length ?? 0) > SEEDS_BYTES_MAX) {
    throw new QuireError("NOT_READY", "the topics that were attached before have no leaders yet; try again", {
      retryAfterMs: 1_000,
    });
  }
  const attempt = random.uuid();
  const staged = await Promise.all(
    seeds.flatMap((seed, partition) => (seed ? leader.propose({ kind: "stage-seed", attempt, partition, seed }) : [])),
  );
  if (replaces !== undefined)
    await leader.propose({ kind: "delete-topic", name: replaces.name, topicId, ifReadOnly: true });
  const attached = {
    seeds: { attempt, count: staged.length },
    fields: { createdMs, version, ...(isReadOnly && { isReadOnly }), ...(topic.growths && { growths: topic.growths }) },
  };
  await leader.propose({ kind: "create-topic", topicId, createdMs, spec, placements, attached });
  logger.info({ topic: name, topicId, partitions, isReadOnly }, "topic attached");
}

function checkSizes(name: string, seeds: Attachment["seeds"]): void {
  const sizes = seeds.map((seed) => seed?.state.length ?? 0);
  const largest = Math.max(...sizes);
  const all = sumOf(sizes, (size) => size);
  if (largest <= SEED_BYTES_MAX && all <= SEEDS_BYTES_MAX) return;
  const found = `the compressed manifests of topic ${name} have up to ${largest} bytes each, and ${all} together`;
  throw new QuireError(
    "QUOTA_EXCEEDED",
    `${found}; the limits are ${SEED_BYTES_MAX} and ${SEEDS_BYTES_MAX}: restore this topic from a backup`,
  );
}
