/** The mark in a broker's database while `quire doctor recover` changes its data folder. */
import { QuireError } from "../base/errors.ts";
import type { ReplicaStore } from "../core/storage/replica-store.ts";

const KEY = "recovery";

export interface PendingRecovery {
  /** The words after `quire doctor` that finish the recovery. */
  readonly command: string;
}

export async function loadPendingRecovery<Steps extends PendingRecovery>(
  store: Pick<ReplicaStore, "get">,
): Promise<Steps | undefined> {
  const bytes = await store.get(KEY);
  return bytes === undefined || bytes.length === 0 ? undefined : (JSON.parse(bytes.toString()) as Steps);
}

/** Sets the mark, or removes it. Resolves when the change is on disk. */
export const savePendingRecovery = (
  store: Pick<ReplicaStore, "put">,
  steps: PendingRecovery | undefined,
): Promise<void> => store.put(KEY, Buffer.from(steps === undefined ? "" : JSON.stringify(steps)));

/**
 * A half recovered folder has replicas that vote alone, but still belongs to the former cluster.
 *
 * @throws QuireError DATA_FOLDER_MISMATCH
 */
export async function refusePendingRecovery(store: Pick<ReplicaStore, "get">, folder: string): Promise<void> {
  const pending = await loadPendingRecovery(store);
  if (pending === undefined) return;
  throw new QuireError(
    "DATA_FOLDER_MISMATCH",
    `the recovery of the data folder ${folder} was interrupted; ` +
      `finish it with the settings of this broker: quire doctor ${pending.command}`,
    { details: { folder } },
  );
}
