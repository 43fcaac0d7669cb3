/** Makes a backup: captures the cluster, copies the records that the destination lacks, and writes the manifest. */

import { sumOf } from "../../base/algorithms/sum-of.ts";
import { QuireError } from "../../base/errors.ts";
import { MIB } from "../../base/limits.ts";
import type { Clock } from "../../base/ports.ts";
import { systemClock } from "../../base/system-ports.ts";
import type { BackupCalls, RawSchedule } from "../../client/backup/backup-calls.ts";
import type { Quire } from "../../client/index.ts";
import { leftOutOfBackup } from "../state-kinds/left-out.ts";
import type { WithStateKinds } from "../state-kinds/state-kind.ts";
import { descendantsFirst, forgetOutlived, markOvertaken } from "./across-fences.ts";
import { type BackupPart, type CapturedPart, type PartRun, partsOf } from "./backup-part.ts";
import { type Capture, capture } from "./capture.ts";
import { DetailsCapture } from "./capture-details.ts";
import { type Destination, faultOf } from "./destination.ts";
import { cutFlowWarnings, savedTopic } from "./flow-links.ts";
import { forEachLimited } from "./for-each-limited.ts";
import {
  type AccessBackup,
  type Chains,
  chainName,
  idOf,
  type Manifest,
  type PartitionBackup,
  type ScheduleBackup,
  type TopicBackup,
  timeOf,
} from "./manifest.ts";
import { namePatterns } from "./name-patterns.ts";
import { type CopyRun, PartitionCopy } from "./partition-copy.ts";
import { shareGroupsOf } from "./share-groups-of.ts";
import { UnfinishedJobs } from "./unfinished-jobs.ts";
import { type BackupPorts, type CheckLock, withLock } from "./with-lock.ts";

export interface BackupOptions extends WithStateKinds {
  /** Names, in which `*` matches any text. Empty for all topics, with users, rules and quotas. */
  readonly topics: readonly string[];
  /** Whether to read everything again. */
  readonly full: boolean;
  readonly signal: AbortSignal;
  readonly chunkBytes?: number;
  /** Default: those of the system. */
  readonly ports?: BackupPorts;
  readonly onProgress?: (share: number, writtenBytes: number) => void;
}

export interface BackupResult {
  readonly manifest: Manifest;
  /**
   * `manifest.leftOut`, but with the state that all backups lack only in the first one of a destination, and in a full
   * one.
   */
  readonly leftOut: readonly string[];
  readonly pausedMs: number;
  readonly warnings: readonly string[];
}

interface Copied {
  readonly topics: TopicBackup[];
  readonly captured: Capture;
  readonly parts: readonly CapturedPart[];
}

/** These two bound the memory: each partition has one chunk in it, for a moment twice. */
const CHUNK_BYTES = 8 * MIB;
const PARTITIONS_AT_ONCE = 4;
const CALLS_AT_ONCE = 16;
const CAPTURES_MAX = 5;
/** A backup that is killed loses the work of at most this time. */
const NOTE_MS = 10_000;

/**
 * @throws QuireError BACKUP_IN_PROGRESS, CLUSTER_MISMATCH, and the errors of the cluster and the store; the reason of
 *   the signal
 */
export async function createBackup(
  quire: Quire,
  destination: Destination,
  options: BackupOptions,
): Promise<BackupResult> {
  namePatterns(options.topics).checkAllMatch(
    (await quire.topics()).map(({ name }) => name),
    "the cluster",
  );
  const backUp = async (checkLock: CheckLock): Promise<BackupResult> => {
    await destination.claim(quire.clusterId);
    const newest = (await destination.ids()).at(-1);
    const run = new BackupRun(quire, await quire.backupCalls(), destination, options);
    await run.begin(newest);
    const access = options.topics.length === 0 ? await readAccess(quire) : undefined;
    const configured = await run.calls.shareConfigs();
    const { topics, captured, parts } = await run.copyAll();
    const shareGroups = options.topics.length === 0 ? configured : shareGroupsOf(configured, topics);
    // The id decides which backup is the newest, even if the clock was set back.
    const id = idOf(Math.max(captured.timeMs, newest === undefined ? 0 : timeOf(newest) + 1));
    const own: Manifest = {
      id,
      clusterId: quire.clusterId,
      timeMs: captured.timeMs,
      writtenBytes: run.writtenBytes,
      topics,
      access,
    };
    const content = {
      ...parts.reduce((manifest, part) => part.addTo(manifest), own),
      ...(shareGroups.length > 0 && { shareGroups }),
    };
    const { special, usual } = await leftOutOfBackup(quire, content, options);
    const leftOut = [...special, ...usual];
    const manifest = { ...content, ...(leftOut.length > 0 && { leftOut }) };
    const cutFlows = options.topics.length === 0 ? [] : cutFlowWarnings(topics.map(savedTopic));
    checkLock();
    await destination.commit(manifest);
    for (const warning of await destination.forgetUnfinished()) run.warnings.add(warning);
    const warnings = [
      ...run.warnings,
      ...captured.warnings,
      ...parts.flatMap((part) => part.warnings ?? []),
      ...cutFlows,
    ];
    return {
      manifest,
      leftOut: newest === undefined || options.full ? leftOut : special,
      pausedMs: captured.pausedMs,
      warnings,
    };
  };
  return await withLock(destination.store, "quire backup create", backUp, options.ports);
}

class BackupRun implements PartRun {
  readonly quire: Quire;
  readonly isWhole: boolean;
  readonly isWanted: (topic: string) => boolean;
  readonly calls: BackupCalls;
  readonly store: CopyRun["store"];
  readonly clock: Clock;
  readonly chunkBytes: number;
  readonly signal: AbortSignal;
  readonly warnings = new Set<string>();
  readonly carried: CopyRun["carried"] = new Map();
  chains: Chains = new Map();
  sizes = new Map<string, number>();
  writtenBytes = 0;
  readonly #destination: Destination;
  readonly #options: BackupOptions;
  #offsets = { done: 0, total: 0 };
  #hasCopied = false;

  constructor(quire: Quire, calls: BackupCalls, destination: Destination, options: BackupOptions) {
    this.quire = quire;
    this.isWhole = options.topics.length === 0;
    this.isWanted = namePatterns(options.topics).matches;
    this.calls = calls;
    this.store = destination.store;
    this.clock = options.ports?.clock ?? systemClock;
    this.chunkBytes = options.chunkBytes ?? CHUNK_BYTES;
    this.signal = options.signal;
    this.#destination = destination;
    this.#options = options;
  }

  /** Finds out what the destination has: from an interrupted backup, or else from the newest one. */
  async begin(newest: string | undefined): Promise<void> {
    if (this.#options.full) return;
    this.sizes = await this.#destination.chunkSizes();
    const unfinished = await this.#destination
      .unfinished()
      .catch((thrown: unknown) => void this.warnings.add(faultOf(thrown).message));
    const manifest =
      unfinished === undefined && newest !== undefined ? await this.#destination.manifestOrDamage(newest) : undefined;
    if (manifest instanceof QuireError)
      return void this.warnings.add(
        `the manifest of backup ${newest} is ${manifest.reason === "BACKUP_DAMAGED" ? "damaged" : "unreadable"}, ` +
          "so everything was read again",
      );
    const chains = manifest?.topics.flatMap(({ topicId, partitions }) =>
      partitions.map(({ chain }, at) => [chainName(topicId, at), chain] as const),
    );
    this.chains = unfinished ?? new Map(chains);
  }

  advance(offsets: number, bytes: number): void {
    this.#offsets.done += offsets;
    this.writtenBytes += bytes;
    this.#options.onProgress?.(this.#offsets.done / Math.max(1, this.#offsets.total), this.writtenBytes);
  }

  /**
   * Notes the progress in the destination meanwhile. A note that cannot be written only means that more is copied
   * again.
   */
  async copyAll(): Promise<Copied> {
    let noting = Promise.resolve();
    let notedBytes = 0;
    const note = (): void => {
      if (notedBytes === this.writtenBytes) return;
      notedBytes = this.writtenBytes;
      noting = noting.then(() => this.#destination.noteUnfinished(this.chains)).catch(() => {});
    };
    const timer = this.clock.every(NOTE_MS, note);
    try {
      for (let attempt = 1; ; attempt++) {
        const copied = await this.#attempt(attempt === CAPTURES_MAX);
        if (copied !== undefined) return copied;
      }
    } catch (thrown) {
      note();
      throw thrown;
    } finally {
      timer.cancel();
      await noting;
    }
  }

  /**
   * Returns undefined if the cluster has deleted something that belongs to the capture. The next attempt copies only
   * what is new, so it is much shorter.
   */
  async #attempt(isLast: boolean): Promise<Copied | undefined> {
    try {
      // In the order of the kinds, which is that of their fields in the manifest.
      const parts: (CapturedPart | undefined)[] = [];
      const captureParts = async (phase: BackupPart["phase"], topics: Capture["topics"]): Promise<void> => {
        for (const [at, part] of partsOf(this.#options.stateKinds).entries())
          if (part.phase === phase) parts[at] = await part.capture(this, topics);
      };
      await captureParts("before-offsets", []);
      const captured = await capture(this.calls, this.isWanted, new DetailsCapture(this), this.clock);
      for (const part of parts) {
        const changed = await part?.changedSince?.();
        if (changed === undefined) continue;
        if (isLast)
          throw new QuireError(
            "NOT_READY",
            `${changed} were changed during the last of ${CAPTURES_MAX} captures; try again`,
          );
        return undefined;
      }
      await captureParts("after-offsets", captured.topics);
      const { topics, outdated } = await this.#copy(captured);
      const [first] = outdated;
      if (first === undefined) return { topics, captured, parts: parts.filter((part) => part !== undefined) };
      if (!isLast) return undefined;
      const lostJobs =
        `jobs of ${first.name} were finished and deleted after each of ${CAPTURES_MAX} captures; ` +
        "try again, or pause its queue groups meanwhile";
      const compacted = `compaction of ${first.name} has overtaken ${CAPTURES_MAX} captures; raise compactionLagMs of the topic`;
      throw new QuireError("NOT_READY", first.outdatedBy === "compaction" ? compacted : lostJobs);
    } catch (thrown) {
      if (
        isLast ||
        !(
          thrown instanceof QuireError &&
          ["TOPIC_NOT_FOUND", "GROUP_NOT_FOUND", "PRECONDITION_FAILED"].includes(thrown.reason)
        )
      )
        throw thrown;
      return undefined;
    }
  }

  async #copy({ topics, beganMs }: Capture): Promise<{ topics: TopicBackup[]; outdated: PartitionCopy[] }> {
    const schedules = await this.calls.schedules();
    const kafkaConfigs = await readKafkaConfigs(this.calls, topics);
    const total = sumOf(topics, ({ partitions }) =>
      sumOf(partitions, ({ startOffset, endOffset }) => endOffset - startOffset),
    );
    this.#offsets = { done: 0, total };
    const copies = topics.map(({ description, partitions, queues }) =>
      partitions.map(
        (captured, at) =>
          new PartitionCopy(
            this,
            description,
            at,
            { ...captured, unfinished: new UnfinishedJobs(queues, at) },
            beganMs,
          ),
      ),
    );
    const copied = new Map<PartitionCopy, PartitionBackup>();
    await forEachLimited(copies.flat(), PARTITIONS_AT_ONCE, (copy) => copy.copyCarried());
    // A later attempt must stay short, and its chains are recent anyway.
    if (!this.#hasCopied) for (const topic of topics) forgetOutlived(this.chains, topic);
    this.#hasCopied = true;
    for (const group of descendantsFirst(topics, copies))
      await forEachLimited(group, PARTITIONS_AT_ONCE, async (copy) => void copied.set(copy, await copy.copyLog()));
    await forEachLimited(topics.entries(), CALLS_AT_ONCE, ([at, topic]) =>
      markOvertaken(this.quire, topic, copies[at] ?? []),
    );
    return {
      topics: topics.map(
        (
          {
            description: { name, topicId, replicas, writeQuorum, readQuorum, settings, createdMs, growths },
            queues,
            partitions,
          },
          at,
        ) => ({
          name,
          topicId,
          replicas,
          writeQuorum,
          readQuorum,
          settings,
          createdMs,
          queues,
          ...(growths && { growths }),
          partitions: (copies[at] ?? []).map((copy, n) => {
            const { kafkaGroups = [], details = [] } = partitions[n] ?? {};
            return { ...(copied.get(copy) as PartitionBackup), kafkaGroups, ...(details.length > 0 && { details }) };
          }),
          schedules: schedules.filter(({ topic }) => topic === name).map(scheduleBackup),
          ...(kafkaConfigs.has(name) && { kafkaConfigs: kafkaConfigs.get(name) }),
        }),
      ),
      outdated: copies.flat().filter(({ outdatedBy, lacksJobs }) => lacksJobs || outdatedBy !== undefined),
    };
  }
}

const scheduleBackup = ({ topic: _, key, value, headers, ...rest }: RawSchedule): ScheduleBackup => ({
  ...rest,
  key: key?.toString("base64"),
  value: value?.toString("base64"),
  headers: headers.map((header) => ({ key: header.key, value: header.value.toString("base64") })),
});

async function readKafkaConfigs(
  calls: BackupCalls,
  topics: Capture["topics"],
): Promise<Map<string, Record<string, string>>> {
  const found = new Map<string, Record<string, string>>();
  await forEachLimited(topics, CALLS_AT_ONCE, async ({ description: { name } }) => {
    const configs = await calls.kafkaConfigs(name);
    if (Object.keys(configs).length > 0) found.set(name, configs);
  });
  return found;
}

async function readAccess({ security }: Quire): Promise<AccessBackup> {
  const [users, rules, quotas] = await Promise.all([security.users(), security.rules(), security.quotas()]);
  return {
    users: users.map(({ name, roles, hasPassword, tokens, notes }) => ({
      name,
      roles,
      hasPassword,
      tokens: tokens.length,
      ...(notes && { notes }),
    })),
    rules,
    quotas,
  };
}
