/**
 * Lets one command at a time change a destination. Each writes a file of its own, and then looks for others. Of two
 * commands at least one sees the other, so the store needs no conditional writes, which not every S3 service has.
 */
import fs from "node:fs";
import os from "node:os";
import { QuireError } from "../../base/errors.ts";
import type { Clock, Random } from "../../base/ports.ts";
import { systemClock, systemRandom } from "../../base/system-ports.ts";
import type { Store, StoredFile } from "../../core/object-store/store.ts";
import { forEachLimited } from "./for-each-limited.ts";

const RENEW_MS = 20_000;
/** Others ignore a lock that was not renewed for this time. Its holder gives up after half of it. */
const STALE_MS = 300_000;
/** Replaces a lock that the store does not delete. */
const RELEASED = Buffer.from("{}");

/** Throws if the lock may have been taken over. Must be called before every change that could harm another command. */
export type CheckLock = () => void;

export interface BackupPorts {
  readonly clock: Clock;
  readonly random: Random;
}

/** @param what the command, for the error that another one gets @throws QuireError BACKUP_IN_PROGRESS */
export async function withLock<Result>(
  store: Store,
  what: string,
  run: (check: CheckLock) => Promise<Result>,
  { clock, random }: BackupPorts = { clock: systemClock, random: systemRandom },
): Promise<Result> {
  const key = `locks/${random.uuid()}.json`;
  const content = Buffer.from(JSON.stringify({ what, host: os.hostname(), pid: process.pid, pidSpace: pidSpace() }));
  let renewedMs = clock.wallMs();
  const isHeld = (): boolean => clock.wallMs() - renewedMs < STALE_MS / 2;
  const renew = async (): Promise<void> => {
    const beganMs = clock.wallMs();
    if (isHeld()) await store.put(key, content);
    if (isHeld()) renewedMs = beganMs;
  };
  await renew();
  let renewing = Promise.resolve();
  const timer = clock.every(RENEW_MS, () => {
    // `check` reports it if renewals keep failing.
    renewing = renewing.then(renew).catch(() => {});
  });
  try {
    await refuseOthers(store, key);
    return await run(() => {
      if (!isHeld())
        throw new QuireError(
          "BACKUP_STORE_FAILED",
          `the lock of ${store.name} was not renewed for ${STALE_MS / 2_000} s; run the command again`,
        );
    });
  } finally {
    timer.cancel();
    await renewing;
    // A lock that stays behind becomes stale, and its error must not hide the outcome.
    await store
      .delete(key)
      .catch(() => store.put(key, RELEASED))
      .catch(() => {});
  }
}

/** @throws QuireError BACKUP_IN_PROGRESS */
export async function refuseOthers(store: Store, own?: string): Promise<void> {
  const locks = (await store.list("locks")).filter(({ key }) => key.endsWith(".json"));
  const nowMs = locks.find(({ key }) => key === own)?.modifiedMs ?? systemClock.wallMs();
  const others = locks.filter(({ key }) => key !== own);
  for (const lock of others) {
    const holder = nowMs - lock.modifiedMs < STALE_MS ? await holderOf(store, lock) : undefined;
    if (holder !== undefined) {
      const remedy = `wait until it ends. If it has died, its lock ends within ${STALE_MS / 60_000} minutes`;
      throw new QuireError("BACKUP_IN_PROGRESS", `${holder} is changing ${store.name}; ${remedy}`);
    }
  }
  // An ended lock does no harm if it stays.
  await forEachLimited(others, 1, ({ key }) => store.delete(key)).catch(() => {});
}

/** Describes the holder of a lock. Returns undefined if it has ended. */
async function holderOf(store: Store, { key }: StoredFile): Promise<string | undefined> {
  const bytes = await store.get(key);
  if (bytes === undefined || bytes.equals(RELEASED)) return undefined;
  const [, what, host, pid, space] =
    /^\{"what":"([^"]*)","host":"([^"]*)","pid":([1-9]\d*),"pidSpace":"([^"]*)"\}$/.exec(bytes.toString()) ?? [];
  if (pid === undefined) return "another command";
  return host === os.hostname() && space === pidSpace() && !isRunning(Number(pid))
    ? undefined
    : `${what} (process ${pid} on ${host})`;
}

/**
 * Names the processes that this one can see. Containers and cloned machines can share a host name without seeing each
 * other. Empty without /proc.
 */
function pidSpace(): string {
  try {
    return `${fs.readFileSync("/proc/sys/kernel/random/boot_id", "utf8").trim()} ${fs.readlinkSync("/proc/self/ns/pid")}`;
  } catch {
    return "";
  }
}

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch (thrown) {
    return (thrown as NodeJS.ErrnoException).code !== "ESRCH";
  }
}
