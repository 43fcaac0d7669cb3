import { type BackupClient, LeaderCalls } from "../../../client/backup/leader-calls.ts";
import type * as messages from "../../../wire/generated/messages.ts";
import type { Init } from "../../../wire/messages/messages.ts";
import type { UnaryMethod } from "../../../wire/method.ts";
import { backupService } from "../../../wire/services.ts";

/** The calls of backup.proto for MQTT. Every broker answers them, and all can be repeated. @internal */
export class MqttBackupCalls {
  readonly #client: BackupClient;
  readonly #leaders: LeaderCalls;
  readonly exportRetained = this.#caller(backupService.ExportMqttRetained);
  readonly restoreRetained = this.#caller(backupService.RestoreMqttRetained);
  readonly exportSessions = this.#caller(backupService.ExportMqttSessions);
  readonly stageSessions = this.#caller(backupService.StageMqttSessions);
  readonly restoreSessions = this.#caller(backupService.RestoreMqttSessions);

  constructor(client: BackupClient) {
    this.#client = client;
    this.#leaders = new LeaderCalls(client);
  }

  /** Asks the controller first, because another broker may not know of the first use of MQTT yet. */
  async sources({ withCoordinators = false } = {}): Promise<messages.ListMqttSourcesResponse> {
    const { calls, cache } = this.#client.metadata;
    return await calls.callAt(
      cache.address(cache.controllerNodeId),
      backupService.ListMqttSources,
      { withCoordinators },
      this.#limits(),
    );
  }

  #caller<Request, Response>(method: UnaryMethod<Request, Response>): (request: Init<Request>) => Promise<Response> {
    return (request) =>
      this.#leaders.repeat(() => this.#client.metadata.calls.call(method, request, this.#limits(), () => {}));
  }

  #limits(): { readonly timeoutMs: number } {
    return { timeoutMs: this.#client.options.adminTimeoutMs };
  }
}
