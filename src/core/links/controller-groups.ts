import { QuireError, toQuireError } from "../../base/errors.ts";
import { replicaSetId } from "../../base/ids.ts";
import { leaderUnknown } from "../../base/refusals.ts";
import type { Init } from "../../wire/messages/messages.ts";
import type { UnaryMethod } from "../../wire/method.ts";
import type { GroupChange, GroupInfo, GroupsAdmin } from "../cluster/group-info.ts";
import { applyGroupChange } from "../cluster/metadata/group-change.ts";
import { encodeCommand } from "../cluster/metadata/metadata-command.ts";
import type { ClusterView } from "../cluster/view.ts";
import type { PeerClient } from "./peer-client.ts";
import { peerService } from "./peer-service.ts";

export interface ControllerGroupsOptions {
  readonly view: ClusterView;
  /** The controller component of this broker. It refuses changes while this broker is not the controller. */
  readonly local: GroupsAdmin;
  readonly peerClient: PeerClient;
}

const TIMEOUT_MS = 5_000;

/** Changes and deletes consumer groups through the controller, which may be this broker. */
export class ControllerGroups implements GroupsAdmin {
  readonly #options: ControllerGroupsOptions;

  constructor(options: ControllerGroupsOptions) {
    this.#options = options;
  }

  /**
   * @throws QuireError if the controller is unknown or refuses the change; WRITE_OUTCOME_UNKNOWN if the controller did
   *   not answer, or if the group was deleted and created again. It is safe to send the same change again, because the
   *   controller refuses a change that is based on an older version of the group.
   */
  async changeGroup(change: GroupChange, before: GroupInfo | undefined): Promise<GroupInfo> {
    const { local } = this.#options;
    if (this.#isLocal) return local.changeGroup(change, before);
    const command = encodeCommand({ kind: "change-group", change });
    const { generation, begunAfter } = await this.#call(peerService.ChangeGroup, { command });
    if (before !== undefined && before.begunAfter !== begunAfter) {
      throw new QuireError(
        "WRITE_OUTCOME_UNKNOWN",
        `group ${change.group} was deleted and created again at the same time; read its current state, then try again`,
      );
    }
    // The controller has accepted the change, so this broker can derive the group's new state from the change. For a
    // new group, `generation` may be 0. `applyGroupChange` needs the cluster's next generation at the time of the
    // change, which is `begunAfter` + 1.
    return applyGroupChange(before, change, {
      generation: before === undefined ? begunAfter + 1 : generation,
      exists: (id) => id > replicaSetId(0),
    });
  }

  async deleteGroup(name: string, version?: number): Promise<void> {
    if (this.#isLocal) await this.#options.local.deleteGroup(name, version);
    else await this.#call(peerService.DeleteGroup, { group: name, version: version ?? 0 });
  }

  /**
   * Whether changes go to the controller component of this broker. This is also true if no controller is known. The
   * component then refuses the changes.
   */
  get #isLocal(): boolean {
    const { view } = this.#options;
    return view.controller === undefined || view.controller === view.self;
  }

  async #call<Request, Response>(method: UnaryMethod<Request, Response>, request: Init<Request>): Promise<Response> {
    try {
      return await this.#options.peerClient.call(this.#controllerAddress(), method, request, {
        nodeId: this.#options.view.controller,
        timeoutMs: TIMEOUT_MS,
      });
    } catch (thrown) {
      const error = toQuireError(thrown);
      if (error.reason !== "DEADLINE" && error.reason !== "BROKER_UNREACHABLE" && error.reason !== "CANCELLED")
        throw error;
      throw new QuireError(
        "WRITE_OUTCOME_UNKNOWN",
        `the controller did not answer (${error.message}); the group may or may not have been changed`,
        {
          cause: error,
        },
      );
    }
  }

  #controllerAddress(): string {
    const { view } = this.#options;
    const address = view.controller === undefined ? undefined : view.broker(view.controller)?.peerAddress;
    if (address === undefined) throw leaderUnknown(view.self, "the cluster's metadata");
    return address;
  }
}
