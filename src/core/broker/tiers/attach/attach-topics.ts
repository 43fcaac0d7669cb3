import { Slots, withSlot } from "../../../../base/algorithms/slots.ts";
import { QuireError } from "../../../../base/errors.ts";
import { StoreFailures } from "../../../../base/store-failures.ts";
import { fencesWithin } from "../../../../base/topics/growth-steps.ts";
import { majority } from "../../../../base/topics/quorum-settings.ts";
import type {
  AttachedPartition,
  AttachRequest,
  AttachResult,
  StoreAdmin,
  StoreContents,
} from "../../../../base/topics/stored-topics.ts";
import type { Manifest } from "../objects/manifest.ts";
import { partitionFolder } from "../objects/object-names.ts";
import type { Claimant } from "../owner/claimant.ts";
import { listClaims, type OwnerServices, standingOf } from "../owner/claims.ts";
import { isOfSuccessor, refuseOutdatedTopics } from "../owner/outdated-topics.ts";
import { expiryWarning } from "./expiry-warning.ts";
import { type FoundManifest, listPublished, newestManifest } from "./find-manifests.ts";
import { seedOf } from "./seed.ts";

const TOPICS_PER_PAGE = 500;
const READS_AT_ONCE = 32;
const NOT_FOUND: FoundManifest = { intact: undefined, damaged: undefined };

export function storeAdmin(services: OwnerServices, claimant: Claimant): StoreAdmin {
  const turn = new Slots(1);
  const asController = <Result>(work: () => Promise<Result>): Promise<Result> =>
    withSlot(turn, () => {
      services.metadata.checkController();
      return work();
    });
  return {
    describe: (afterTopicId) => asController(() => describe(services, afterTopicId)),
    takeOver: () => asController(() => claimant.claim({ takesOver: true }).then(() => claimant.unsettledMs())),
    attach: (request) => asController(() => attach(services, claimant, request)),
  };
}

function readEach<Item, Result>(items: Iterable<Item>, read: (item: Item) => Promise<Result>): Promise<Result[]> {
  const slots = new Slots(READS_AT_ONCE);
  return Promise.all([...items].map((item) => withSlot(slots, () => read(item))));
}

async function survey(services: OwnerServices, onlyTopicId?: string) {
  const { store, metadata, view } = services;
  const { claim } = metadata.notes();
  const claims = await listClaims(store);
  const standing = standingOf(claims, claim, services);
  const isOwned = standing.kind === "owner" && !standing.hasMoved;
  const published = await listPublished(store, onlyTopicId);
  if (isOwned) for (const topicId of metadata.notes().deleted) published.delete(topicId);
  return { isOwned, ownerClusterId: isOwned ? view.clusterId : (claims[0]?.clusterId ?? ""), published };
}

async function describe(services: OwnerServices, afterTopicId: string): Promise<StoreContents> {
  const { published, ...owner } = await survey(services);
  const ids = [...published.keys()].filter((topicId) => topicId > afterTopicId).sort();
  const failures = new StoreFailures();
  const topics = await readEach(ids.slice(0, TOPICS_PER_PAGE), async (topicId) => {
    const described = { topicId, name: "", createdMs: 0 };
    await failures.attempt(async () => {
      for (const partition of published.get(topicId) ?? []) {
        const topic = (await newestManifest(services.store, partitionFolder(topicId, partition))).intact?.manifest
          .topic;
        if (topic !== undefined) return void Object.assign(described, { name: topic.name, createdMs: topic.createdMs });
      }
    });
    return described;
  });
  if (topics.every(({ name }) => name === "")) failures.throwFirst();
  return { ...owner, topics, hasMore: ids.length > topics.length };
}

async function attach(services: OwnerServices, claimant: Claimant, request: AttachRequest): Promise<AttachResult> {
  const { store, view, metadata } = services;
  const { topicId, readOnly, validateOnly } = request;
  // A topic that is deleted during the reads must not come back.
  const present = view.topics().find((topic) => topic.topicId === topicId);
  const { isOwned, published } = await survey(services, topicId);
  const wasPresent = present !== undefined && (readOnly || present.isReadOnly !== true);
  if (!readOnly && !validateOnly && !wasPresent) checkWritable(isOwned, claimant);
  const found = new Map(
    await readEach(
      published.get(topicId) ?? [],
      async (at) => [at, await newestManifest(store, partitionFolder(topicId, at))] as const,
    ),
  );
  const isContinued = found
    .values()
    .some(({ intact }) => intact !== undefined && isOfSuccessor(intact.named, services));
  // The plan of a takeover fails like the takeover itself.
  if (wasPresent && !readOnly && isContinued) await refuseOutdatedTopics(services);
  const { growths, ...stored } = newestTopic(topicId, [...found.values()]);
  const seeded = Array.from({ length: stored.partitions }, (_, partition) => {
    const former = present?.assignments[partition];
    return seedOf(partition, found.get(partition) ?? NOT_FOUND, former && view.leader(former.replicaSetId)?.term);
  });
  const partitions = seeded.map(({ extent }) => extent);
  if (wasPresent)
    return { name: present.name, replicas: present.replicas, wasPresent, replacesReadOnly: false, partitions };
  const name = request.name || (present ?? stored).name;
  if ((view.topic(name)?.topicId ?? topicId) !== topicId) {
    const remedy =
      `delete it, or attach the stored one under another name with --rename ${stored.name}=NEW. ` +
      "If it comes from a backup, delete it, attach, and then restore the backup again";
    throw new QuireError("TOPIC_ALREADY_EXISTS", `this cluster has another topic ${name}; ${remedy}`, {
      details: { topic: name },
    });
  }
  const replicas = Math.min(
    stored.replicas,
    request.replicasMax || view.brokers().filter(({ state }) => state !== "leaving").length,
  );
  const quorums = replicas < stored.replicas && {
    replicas,
    writeQuorum: majority(replicas),
    readQuorum: majority(replicas),
  };
  const version = Math.max(stored.version, present?.version ?? 0) + 1;
  const settings = { tiered: false, ...stored.settings, ...request.retention };
  const topic = {
    ...stored,
    ...fencesWithin({ growths }, partitions),
    ...quorums,
    name,
    version,
    settings,
    ...(readOnly && { isReadOnly: true as const }),
  };
  const warned = await readEach(partitions, async (extent) => {
    const manifest = found.get(extent.partition)?.intact?.manifest;
    const expiry = readOnly || manifest === undefined ? "" : await expiryWarning(services, topic, manifest, extent);
    return {
      ...extent,
      warning: [extent.warning, expiry, fenceWarning(growths, extent)].filter(Boolean).join("; "),
    };
  });
  await metadata.attach({ topic, seeds: seeded.map(({ seed }) => seed), replaces: present, validateOnly });
  return { name, replicas, wasPresent, replacesReadOnly: present !== undefined, partitions: warned };
}

function fenceWarning(growths: Manifest["topic"]["growths"], { partition, endOffset }: AttachedPartition): string {
  const fence = growths?.findLast(({ from }) => partition < from)?.fences[partition];
  return (fence ?? 0) > endOffset ? `it ends before its fence at offset ${fence}, so moved keys may lack records` : "";
}

function checkWritable(isOwned: boolean, claimant: Claimant): void {
  if (!isOwned)
    throw new QuireError(
      "PRECONDITION_FAILED",
      "this cluster does not own the store; take it over first, or attach the topic read-only",
    );
  const retryAfterMs = claimant.unsettledMs();
  if (retryAfterMs > 0)
    throw new QuireError(
      "NOT_READY",
      `the former owner of the store may write for ${retryAfterMs} ms more; try again then`,
      { retryAfterMs },
    );
}

/**
 * Returns the newest description of the topic among the manifests. Each partition publishes the topic at its own time.
 * A recovery may have lost added partitions, whose manifests then have the higher number.
 */
function newestTopic(topicId: string, found: readonly FoundManifest[]): Manifest["topic"] {
  const all = found.flatMap(({ intact }) => intact ?? []);
  const [newest] = all.sort(
    (a, b) => b.named.generation - a.named.generation || b.manifest.topic.version - a.manifest.topic.version,
  );
  if (newest !== undefined)
    return { ...newest.manifest.topic, partitions: Math.max(...all.map(({ manifest }) => manifest.topic.partitions)) };
  const file = found.find(({ damaged }) => damaged !== undefined)?.damaged;
  if (file === undefined)
    throw new QuireError(
      "TOPIC_NOT_FOUND",
      `the store has no topic with the id ${topicId}; quire restore --attach --dry-run lists its topics`,
    );
  throw new QuireError(
    "STORE_DAMAGED",
    `all manifests of the topic are damaged, such as ${file}; restore them from a copy of the store`,
    {
      details: { file },
    },
  );
}
