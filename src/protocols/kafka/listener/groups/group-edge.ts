import { QuireError } from "../../../../base/errors.ts";
import { ErrorCode } from "../../protocol/error-codes.ts";
import type { KafkaRouting } from "../../service/kafka-routing.ts";
import type { KafkaGroupCoordinator } from "../../state/groups/kafka-group-coordinator.ts";
import type { Refusal } from "../../state/groups/kafka-groups-port.ts";
import { kafkaGroupsOf } from "../../state/groups/local-kafka-groups.ts";
import type { KafkaCall, KafkaEdge } from "../server/api.ts";
import { toErrorCode } from "../server/to-error-code.ts";
import { NativeGroups } from "./native-groups.ts";

/** The minimum time between two log lines about the same kind of refusal. */
const LOG_PAUSE_MS = 10_000;

/** What the handlers of groups share. */
export class GroupEdge {
  readonly routing: KafkaRouting;
  readonly settings: KafkaEdge["settings"];
  readonly native: NativeGroups;
  /** The connections that have listed or described groups, which lag exporters do and consumers do not. */
  readonly observers = new WeakSet<KafkaCall["connection"]>();
  readonly #edge: KafkaEdge;
  readonly #loggedMs = new Map<Refusal["refusal"], number>();

  constructor(edge: KafkaEdge) {
    this.routing = edge.routing;
    this.settings = edge.settings;
    this.native = new NativeGroups(edge.routing);
    this.#edge = edge;
  }

  /**
   * Checks the caller's permission on a group, and calls `answer` with the group's coordinator. `answer` must look up
   * the group's members before it awaits anything, because the coordinator's term may end meanwhile.
   *
   * @param refuse makes the response if the permission is missing, or if this broker cannot coordinate the group
   */
  async withGroup<Response>(
    call: KafkaCall,
    { operation, groupId }: { readonly operation: "read" | "describe" | "delete"; readonly groupId: string },
    refuse: (errorCode: number) => Response,
    answer: (coordinator: KafkaGroupCoordinator) => Response | Promise<Response>,
  ): Promise<Response> {
    if (!(await call.may(operation, "group", groupId))) return refuse(ErrorCode.GROUP_AUTHORIZATION_FAILED);
    try {
      return await answer(kafkaGroupsOf(this.routing.dataPlane).of(groupId));
    } catch (thrown) {
      // Before its first group, a cluster has no coordinators. FindCoordinator creates them.
      return refuse(
        thrown instanceof QuireError && thrown.reason === "TOPIC_NOT_FOUND"
          ? ErrorCode.NOT_COORDINATOR
          : toErrorCode(thrown, "group"),
      );
    }
  }

  /** Whether a name stands for Quire's own groups. A Kafka group with that name takes precedence. */
  showsNative(coordinator: KafkaGroupCoordinator, groupId: string, call: KafkaCall): boolean {
    return coordinator.summary(groupId) === undefined && this.native.has(groupId, call);
  }

  /**
   * Returns the code of an outcome. The responses of groups have no field for a text, so the message of a refusal goes
   * to the log.
   */
  codeOf(groupId: string, outcome: Refusal | undefined): number {
    if (outcome === undefined) return ErrorCode.NONE;
    const { refusal, message } = outcome;
    if (message !== undefined) this.#log(groupId, refusal, message);
    return ErrorCode[refusal];
  }

  #log(groupId: string, refusal: Refusal["refusal"], why: string): void {
    const nowMs = this.routing.clock.monotonicMs();
    if (nowMs - (this.#loggedMs.get(refusal) ?? Number.NEGATIVE_INFINITY) < LOG_PAUSE_MS) return;
    this.#loggedMs.set(refusal, nowMs);
    this.#edge.logger.warn(
      { group: groupId.slice(0, 255), error: refusal, why: why.slice(0, 1_000) },
      "refused a request for a Kafka group",
    );
  }
}
