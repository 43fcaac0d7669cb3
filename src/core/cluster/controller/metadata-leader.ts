import { QuireError } from "../../../base/errors.ts";
import { METADATA_REPLICA_SET, type ReplicaSetId } from "../../../base/ids.ts";
import { leaderUnknown, notLeader } from "../../../base/refusals.ts";
import { EntryKind, type Replica } from "../../replica/replica-ports.ts";
import { encodeCommand } from "../metadata/metadata-command.ts";
import type { Expectation } from "../metadata/metadata-machine.ts";
import type { CommandResult, MetadataCommand } from "../metadata/metadata-sections.ts";
import type { CommandOf, ResultOf, SectionKey } from "../metadata/section-key.ts";
import type { ClusterView } from "../view.ts";
import type { ControllerOptions } from "./controller.ts";

/**
 * Proposes commands for the cluster metadata if this broker leads it. The metadata cannot be changed in any other way.
 */
export class MetadataLeader {
  readonly #options: Pick<ControllerOptions, "view" | "machine" | "host">;

  constructor(options: Pick<ControllerOptions, "view" | "machine" | "host">) {
    this.#options = options;
  }

  /**
   * Returns the local replica of the metadata.
   * @throws QuireError NOT_LEADER or LEADER_UNKNOWN if this broker is not the controller; NOT_READY if it was just
   *   elected
   */
  check(): Replica {
    const { host, view } = this.#options;
    const replica = host.get(METADATA_REPLICA_SET);
    if (replica?.role === "leader" && replica.serving) return replica;
    if (replica?.role === "leader") {
      throw new QuireError(
        "NOT_READY",
        "this broker was just elected controller and is not confirmed by its quorum yet",
        { retryAfterMs: 50 },
      );
    }
    throw ledElsewhere(view, METADATA_REPLICA_SET, "the cluster's metadata");
  }

  /**
   * Runs `decide`. If `decide` throws an error that makes a retry useless, this broker's leadership is confirmed before
   * the error is thrown again. Without the confirmation, a controller that was paused and has been replaced could
   * refuse a request because of old metadata.
   */
  async confirmRefusals<Result>(decide: () => Promise<Result>): Promise<Result> {
    const replica = this.check();
    try {
      return await decide();
    } catch (thrown) {
      if (thrown instanceof QuireError && thrown.retry === "never") await replica.readIndex();
      throw thrown;
    }
  }

  /**
   * Proposes a command, and returns its result after this broker has applied it.
   * @throws QuireError the refusal of the command; an error of `check` or `Replica.propose`; WRITE_OUTCOME_UNKNOWN if
   *   the command is committed, but its result is unknown
   */
  propose<Command extends MetadataCommand>(command: Command): Promise<CommandResult<Command["kind"]>> {
    return this.#propose(command);
  }

  /** Like `propose`, for a command of a protocol's section. The key gives the types. */
  proposeTo<Section extends object>(
    _key: SectionKey<Section>,
    command: CommandOf<Section> & { readonly kind: string },
  ): Promise<ResultOf<Section>> {
    return this.#propose(command);
  }

  async #propose<Result>(command: { readonly kind: string }): Promise<Result> {
    const replica = this.check();
    const { machine } = this.#options;
    return new Promise((resolve, reject) => {
      let expectation: Expectation | undefined;
      replica.propose(
        {
          kind: EntryKind.command,
          body: encodeCommand<typeof command>(command),
        },
        (done) => {
          if (expectation !== undefined) machine.forget(expectation);
          const outcome = expectation?.outcome;
          if (done instanceof Error) reject(done);
          else if (outcome === undefined)
            reject(
              new QuireError(
                "WRITE_OUTCOME_UNKNOWN",
                "the change is committed to the cluster's metadata, but its result is unknown; " +
                  "read the current state before you repeat the change",
              ),
            );
          else if ("refusal" in outcome) reject(outcome.refusal);
          // The cast is safe, because the result is from the handler for this kind of command.
          else resolve(outcome.result as Result);
        },
        {
          placed: (at) => {
            expectation = machine.expect(at.index);
          },
        },
      );
    });
  }
}

/**
 * Returns the error for a request that only the leader of a replica set accepts: NOT_LEADER with the leader's address,
 * or LEADER_UNKNOWN.
 */
export function ledElsewhere(view: ClusterView, id: ReplicaSetId, name: string): QuireError {
  const leader = view.seekLeader(id);
  const broker = leader && view.broker(leader.nodeId);
  if (leader === undefined || broker === undefined || leader.nodeId === view.self)
    return leaderUnknown(view.self, name);
  return notLeader(view.self, name, { ...leader, address: broker.address });
}
