import { inflateSync } from "node:zlib";
import { type Slots, withSlot } from "../../base/algorithms/slots.ts";
import { assert } from "../../base/assert.ts";
import { QuireError } from "../../base/errors.ts";
import {
  indexPlus,
  type LogIndex,
  logIndex,
  METADATA_REPLICA_SET,
  offset,
  type ReplicaId,
  term,
} from "../../base/ids.ts";
import { KIB } from "../../base/limits.ts";
import type { Clock, Counter, Logger } from "../../base/ports.ts";
import { createCore } from "../consensus/core.ts";
import { type Configuration, type CoreOptions, EntryKind, type LogPosition } from "../consensus/types.ts";
import { isDamage, type Log, type LogCallbacks, type LogSettings } from "../storage/log.ts";
import type { ReplicaRecord, ReplicaStore, Snapshot } from "../storage/replica-store.ts";
import { decodeConfiguration } from "./configuration-codec.ts";
import type { FrameOptions } from "./frames.ts";
import { LocalReplica, type ReplicaEvents } from "./replica.ts";
import {
  type Payload,
  type Peers,
  type Replica,
  type ReplicaSpec,
  SLICED_SNAPSHOT_BYTES_MIN,
  type StateMachine,
} from "./replica-ports.ts";
import type { ReplicationBudget } from "./replication-budget.ts";
import type { ReplicationDelays } from "./replication-delays.ts";
import { type CutPolicy, usableSnapshots } from "./snapshot-plan.ts";
import { installingKey } from "./snapshots.ts";
import type { UnsyncedShare } from "./unsynced-bytes.ts";

const LOG_BEGINNING: LogPosition = { index: logIndex(0), term: term(0) };
/**
 * The maximum size of one read in the search for configurations, unless a single frame is larger. Omitted bodies of
 * record batches do not count.
 */
const READ_BYTES_MAX = 128 * KIB;

export interface LogFactory {
  /**
   * Opens the log of a replica, or creates it if it does not exist. If the replica is not new, the created log is in
   * doubt.
   */
  open(record: ReplicaRecord, settings: LogSettings, callbacks: LogCallbacks): Promise<Log>;
  /** Moves a closed log to another folder, and returns that folder. */
  setAside(record: ReplicaRecord): Promise<string>;
  delete(record: ReplicaRecord): Promise<void>;
  /** Frees what is kept for the log of a parked replica. */
  unload?(record: ReplicaRecord): Promise<void>;
}

export interface OpenOptions {
  readonly spec: ReplicaSpec;
  /**
   * The replica of set `spec.replicaSetId` that this broker has on disk, if any. Its id may differ from
   * `spec.replicaId`.
   */
  readonly known: ReplicaRecord | undefined;
  /** The replica that should become the first leader of a new replica set. */
  readonly preferredLeader: ReplicaId | undefined;
  /** See `InitialState.isForgetful`. */
  readonly isForgetful?: boolean;
  readonly store: ReplicaStore;
  readonly logs: LogFactory;
  readonly peers: Peers;
  readonly machine: StateMachine;
  readonly cutPolicy: CutPolicy;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly electionsWon: Counter;
  readonly core: CoreOptions;
  readonly budget: ReplicationBudget;
  /** Shared by all replicas of the broker. See `PaceLimits.openingBytesMax`. */
  readonly openingBytes: Slots;
  readonly delays: ReplicationDelays;
  readonly frames: FrameOptions;
  readonly unsynced: UnsyncedShare | undefined;
  readonly events: ReplicaEvents;
}

/**
 * Opens a replica, or creates it. Its state begins with the newest snapshot that matches the log. Later entries are
 * applied after they are known to be committed; before that, they are read only for their configurations. If damage
 * prevents the opening or a read of the log, and there may be other voters, the log is set aside, and the replica
 * begins again without entries.
 */
export async function openReplica(options: OpenOptions): Promise<LocalReplica> {
  await deleteFormer(options);
  await createIfAbsent(options);
  const damage: QuireError[] = [];
  try {
    return await openLog(options, (found) => damage.push(found));
  } catch (error) {
    // The log of a sole replica is not set aside: no other replica has its entries, and another attempt may be able to
    // read them.
    if (!damage.includes(error as QuireError) || !(await mayHaveOtherVoters(options))) throw error;
  }
  await setAside(options, options.spec);
  return openLog(options, () => undefined);
}

/**
 * Moves a damaged log to another folder, where an operator can inspect it. The replica then begins again without
 * entries. It is in doubt until the other replicas have shown what its log lacks (safety rule 10).
 */
export async function setAside(
  { logs, logger }: Pick<OpenOptions, "logs" | "logger">,
  { replicaSetId, replicaId }: ReplicaRecord,
): Promise<void> {
  const aside = await logs.setAside({ replicaSetId, replicaId });
  logger.error(
    { replicaSetId, replicaId, aside },
    "a damaged log was moved to another folder, and the replica gets its entries from the other replicas; " +
      "delete that folder when you no longer need it",
  );
}

/** Whether there are other voters, from which this replica can get the entries of a damaged log. */
export const hasOtherVoters = ({ configuration, replicaId }: Pick<Replica, "configuration" | "replicaId">): boolean =>
  configuration.voters.some((voter) => voter.replicaId !== replicaId);

/**
 * Whether there may be other voters, according to the newest snapshot of a replica that is not open yet. A
 * configuration without voters does not rule them out: the replica does not know the voters yet.
 */
async function mayHaveOtherVoters({ spec, store }: OpenOptions): Promise<boolean> {
  const [newest] = await store.snapshots(spec.replicaSetId, () => false);
  const configuration = newest?.configuration ?? spec.initial;
  return configuration.voters.length === 0 || hasOtherVoters({ configuration, replicaId: spec.replicaId });
}

async function openLog(options: OpenOptions, foundDamage: (error: QuireError) => void): Promise<LocalReplica> {
  // The callbacks stay in memory as long as the log, so they must not capture `options`.
  const { spec, logger } = options;
  let replica: LocalReplica | undefined;
  let earlyFailure: Error | undefined;
  const log = await options.logs.open(spec, spec.logSettings, {
    onSynced: (last) => replica?.onSynced(last),
    onFailed: (error) => {
      if (replica === undefined) earlyFailure = error;
      else replica.fail(error);
    },
    onDamaged: (error) => {
      if (replica !== undefined) return onDamaged(replica, error, logger);
      foundDamage(error);
      return undefined;
    },
  });
  try {
    replica = await createWithinBudget(log, options);
  } catch (error) {
    // The caller may open the log again, which is possible only after it is closed. An error of `close` is ignored,
    // because the first error says more.
    await log.close().catch(() => undefined);
    // The snapshots of a database that went back in time may be older than the start of the log.
    if (options.isForgetful === true && isDamage(error)) foundDamage(error);
    throw error;
  }
  if (earlyFailure !== undefined) replica.fail(earlyFailure);
  return replica;
}

/**
 * Handles damage that a read has found. The replica stops if there are other voters, which have the entries. A sole
 * voter continues with the entries that it can read.
 *
 * Returns the error for the read if a client can get the records elsewhere. After LOG_CORRUPT, it would give up.
 */
function onDamaged(replica: LocalReplica, error: QuireError, logger: Logger): QuireError | undefined {
  const { replicaSetId, replicaId } = replica;
  if (!hasOtherVoters(replica)) {
    logger.error({ replicaSetId, replicaId, error }, "a log is damaged, and there is no other replica of it");
    return undefined;
  }
  replica.fail(error, { isLogDamaged: true });
  if (replicaSetId === METADATA_REPLICA_SET) return undefined;
  return new QuireError("REPLICA_FAILED", `this broker's replica stopped: ${error.message}`, { cause: error });
}

function createWithinBudget(log: Log, options: OpenOptions): Promise<LocalReplica> {
  const bytes = options.store.largestSnapshotBytes(options.spec.replicaSetId);
  return withSlot(options.openingBytes, () => createReplica(log, options), bytes);
}

async function createReplica(log: Log, options: OpenOptions): Promise<LocalReplica> {
  const { spec, store, machine, preferredLeader, isForgetful, logger } = options;
  const { replicaSetId, replicaId } = spec;
  await finishInstallation(options, log);
  const snapshots = await startingSnapshots(options, log);
  const [{ index, configuration, nextOffset, state }] = snapshots;
  if (state.length >= SLICED_SNAPSHOT_BYTES_MIN) await machine.prepareRestore?.(state);
  machine.restore(state);
  const core = createCore<Payload>(
    {
      replicaId,
      hardState: await store.hardState(replicaSetId),
      logStart: log.logStart,
      lastIndex: log.lastIndex,
      termRuns: log.termRuns,
      commitIndex: index,
      configurations: [{ index, configuration }, ...(await configurationsAfter(log, index))],
      ...(log.doubt && { doubt: log.doubt }),
      ...(isForgetful && { isForgetful }),
      ...(preferredLeader && { preferredLeader }),
    },
    options.core,
  );
  if (log.doubt !== undefined) {
    logger.warn(
      { replicaSetId, replicaId, doubt: log.doubt },
      "the end of a log may be missing; this replica does not vote until the other replicas have repaired it",
    );
  }
  return new LocalReplica({
    replicaSetId,
    replicaId,
    core,
    log,
    store,
    machine,
    cutPolicy: options.cutPolicy,
    restoredFrom: { index, nextOffset, configuration },
    snapshotsKept: snapshots.map((kept) => kept.index),
    peers: options.peers,
    clock: options.clock,
    logger,
    electionsWon: options.electionsWon,
    budget: options.budget,
    delays: options.delays,
    frames: options.frames,
    unsynced: options.unsynced,
    events: options.events,
  });
}

/**
 * Returns the snapshots that match the log, newest first. If a damaged log has lost so many entries that no snapshot
 * matches, saves an initial snapshot, empties the log, and returns only that snapshot. The replica then stays in doubt
 * (safety rule 10).
 *
 * @throws QuireError LOG_CORRUPT if no snapshot matches the log, although the log is not known to be damaged
 */
async function startingSnapshots(options: OpenOptions, log: Log): Promise<readonly [Snapshot, ...Snapshot[]]> {
  const { spec, store, machine, logger } = options;
  const { replicaSetId, replicaId } = spec;
  const saved = await store.snapshots(replicaSetId, (snapshot) => usableSnapshots([snapshot], log).length > 0);
  const [newest, ...older] = usableSnapshots(saved, log);
  if (newest !== undefined) return [newest, ...older];
  const isLost = log.doubt?.kind === "damaged" || (options.isForgetful === true && log.lastIndex === 0);
  if (!isLost) {
    throw new QuireError(
      "LOG_CORRUPT",
      `replica ${replicaId} of set ${replicaSetId} has no snapshot between log indexes ` +
        `${log.logStart.index} and ${log.lastIndex}; ` +
        "remove this broker's data folder and restart the broker, which then gets its data from the other brokers",
    );
  }
  logger.error(
    { replicaSetId, replicaId, doubt: log.doubt },
    "a log is lost, and the replica gets its entries from the other replicas",
  );
  const initial = initialSnapshot(spec, machine);
  // The snapshot is saved first, because a log must never be without one. After a crash between the two steps, the next
  // start repeats them if the snapshot does not match the log.
  await store.saveSnapshot(replicaSetId, initial, []);
  await log.reset(LOG_BEGINNING, initial.nextOffset);
  return [initial];
}

const initialSnapshot = (spec: ReplicaSpec, machine: StateMachine): Snapshot => ({
  index: LOG_BEGINNING.index,
  term: LOG_BEGINNING.term,
  configuration: spec.initial,
  nextOffset: offset(0),
  state: machine.blank(),
});

/**
 * Deletes this broker's former replica of the same set, if there is one with another id. Ids are never used again, so
 * no replica needs the former log.
 */
async function deleteFormer({ spec, known, store, logs, logger }: OpenOptions): Promise<void> {
  const { replicaSetId, replicaId } = spec;
  if (known === undefined || known.replicaId === replicaId) return;
  logger.info(
    { replicaSetId, former: known.replicaId, replicaId },
    "a replica of this broker was replaced; its former log is deleted",
  );
  await logs.delete(known);
  await store.removeReplica(replicaSetId);
}

async function createIfAbsent({ spec, known, store, machine }: OpenOptions): Promise<void> {
  const { replicaSetId, replicaId, seed } = spec;
  if (known?.replicaId === replicaId) return;
  if (seed === undefined) return await store.createReplica({ replicaSetId, replicaId }, initialSnapshot(spec, machine));
  const start = { index: logIndex(seed.index), term: term(seed.term), nextOffset: offset(seed.nextOffset) };
  // With this mark, `finishInstallation` moves the start of the log, also after a crash.
  await store.put(installingKey(replicaSetId), Buffer.from(JSON.stringify(start)));
  await store.createReplica(
    { replicaSetId, replicaId },
    { ...start, configuration: spec.initial, state: inflateSync(Buffer.from(seed.state, "base64")) },
  );
}

/**
 * Finishes the installation of a snapshot after a crash: if the snapshot was saved, empties the log. Does so even if
 * the log looks empty: the former process may have ended before the empty log was synced, and a power loss would then
 * bring back the old log without its snapshots. No entry is lost, because nothing is appended during an installation.
 */
export async function finishInstallation(
  { spec, store }: { readonly spec: Pick<ReplicaSpec, "replicaSetId">; readonly store: ReplicaStore },
  log: Log,
): Promise<void> {
  const mark = await store.get(installingKey(spec.replicaSetId));
  if (mark === undefined || mark.length === 0) return;
  const start = JSON.parse(mark.toString()) as Snapshot;
  const isSaved = (await store.snapshots(spec.replicaSetId, () => false)).some(
    (snapshot) => snapshot.index === start.index && snapshot.term === start.term,
  );
  if (isSaved) await log.reset({ index: start.index, term: start.term }, start.nextOffset);
  await store.put(installingKey(spec.replicaSetId), Buffer.alloc(0));
}

async function configurationsAfter(
  log: Log,
  after: LogIndex,
): Promise<{ index: LogIndex; configuration: Configuration }[]> {
  const found: { index: LogIndex; configuration: Configuration }[] = [];
  let next = indexPlus(after, 1);
  while (next <= log.lastIndex) {
    const frames = await log.read(next, log.lastIndex, READ_BYTES_MAX, "outline");
    for (const frame of frames) {
      if (frame.kind === EntryKind.configuration)
        found.push({ index: frame.index, configuration: decodeConfiguration(frame.body) });
    }
    assert(frames.length > 0, "reading an entry of the log returns it");
    next = indexPlus(next, frames.length);
  }
  return found;
}
