/** Backups of the shared topic under load and faults, and the restore of one of them into a second cluster. */
import { QuireError } from "../../../../src/base/errors.ts";
import { stateKinds } from "../../../../src/installed/state-kinds.ts";
import { createBackup } from "../../../../src/tools/backup/create-backup.ts";
import { Destination } from "../../../../src/tools/backup/destination.ts";
import { planRestore } from "../../../../src/tools/backup/restore-plan.ts";
import { pointOf } from "../../../../src/tools/backup/restore-point.ts";
import { runRestore } from "../../../../src/tools/backup/run-restore.ts";
import { MemoryStore } from "../../../core/object-store/memory-store.ts";
import { type Cast, HOUR_MS, type Life, pace, type Stage } from "../stage/stage.ts";
import { CopyCheck, type Span } from "./copy-check.ts";
import { Standby } from "./standby.ts";

const STANDBY_ID = 101;
/** Small, so that a partition has several chunks. */
const CHUNK_BYTES = 1_024;
/** Without the state of other protocols, because a simulated cluster has fewer coordinators than a restore expects. */
const CHOICES = { topics: [], renames: new Map(), stateKinds: [], replicasMax: 1, groups: true, access: false };

interface Backup extends Span {
  readonly id: string;
}

export function backups(stage: Stage): Cast {
  const { world } = stage;
  const { signal } = new AbortController();
  const store = new MemoryStore();
  const destination = new Destination(store);
  const standby = new Standby(stage, STANDBY_ID);
  const copy = new CopyCheck(stage, "the restored topic");
  const made: Backup[] = [];
  let chosen: Backup | undefined;
  let isRestored = false;
  let failure: string[] = [];

  const backUp = async (life: Life): Promise<void> => {
    await pace(life, 1_500);
    // The lock of a crashed client names this real process, and ends only with its age.
    store.nowMs += HOUR_MS;
    const beganMs = world.nowMs;
    const options = { topics: [stage.topic], full: life.random.oneIn(8), chunkBytes: CHUNK_BYTES, stateKinds, signal };
    const { manifest } = await createBackup(life.quire, destination, { ...options, ports: life.process });
    made.push({ id: manifest.id, beganMs, endedMs: world.nowMs });
    world.log(life.name, `has made the backup ${manifest.id}, which began at ${beganMs}`);
    stage.count("backups");
  };

  /** A restore that is interrupted continues with the same command. */
  const restore = (life: Life, backup: Backup): Promise<void> =>
    standby.use(life, async (quire) => {
      if (!isRestored) {
        world.log(life.name, `restores the backup ${backup.id}`);
        const point = pointOf(await destination.manifest(backup.id));
        const plan = await planRestore(quire, destination, point, CHOICES);
        if (plan.topics[0]?.action === "create" && life.random.oneIn(2)) standby.failWithin(life, 100);
        await runRestore(quire, destination, plan, { signal });
        isRestored = true;
        if (point.topics.some(({ growths }) => growths !== undefined)) stage.count("restores of a grown topic");
      }
      await copy.read(life, quire, backup);
      stage.count("restores");
    });

  const archivist = async (life: Life): Promise<void> => {
    if (copy.obstacles.length === 0) return await life.pause(10_000);
    // The later backups build on the earlier ones.
    if (stage.areFaultsOver) chosen ??= life.random.pick(made.slice(-3));
    try {
      await (chosen === undefined ? backUp(life) : restore(life, chosen));
    } catch (thrown) {
      if (!(thrown instanceof QuireError)) throw thrown;
      failure = [`the last failure was ${thrown.reason}: ${thrown.message}`];
      world.log(life.name, () => failure.join());
    }
  };
  const obstacles = (): string[] => (copy.obstacles.length === 0 ? [] : [...failure, ...copy.obstacles]);
  return { readers: { archivist }, goals: () => [["a backup is restored", obstacles]], check: () => copy.check() };
}
