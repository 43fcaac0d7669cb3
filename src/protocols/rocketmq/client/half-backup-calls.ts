import type { BackupPartition } from "../../../client/backup/backup-calls.ts";
import { type BackupClient, LeaderCalls } from "../../../client/backup/leader-calls.ts";
import { backupService } from "../../../wire/services.ts";

/** The calls of backup.proto for half messages. @internal */
export class HalfBackupCalls {
  readonly #leaders: LeaderCalls;

  constructor(client: BackupClient) {
    this.#leaders = new LeaderCalls(client);
  }

  async *exportHalfMessages(partition: BackupPartition, capture: number): AsyncGenerator<Buffer> {
    for (let position = 0; ;) {
      const { page, nextPosition } = await this.#leaders.transfer(partition, backupService.ExportHalfMessages, {
        partition,
        capture,
        position,
      });
      yield page;
      if (nextPosition === 0) return;
      position = nextPosition;
    }
  }

  async restoreHalfMessages(
    partition: BackupPartition,
    page: { readonly page: Buffer; readonly number: number; readonly untilMs: number },
  ): Promise<void> {
    await this.#leaders.transfer(partition, backupService.RestoreHalfMessages, { partition, ...page });
  }
}
