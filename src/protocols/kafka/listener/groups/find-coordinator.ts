import type { QuireError } from "../../../../base/errors.ts";
import type { TopicPartition } from "../../../../core/cluster/view.ts";
import { awaitView } from "../../../../server/routing/await-view.ts";
import { ErrorCode } from "../../protocol/error-codes.ts";
import type {
  Coordinator,
  FindCoordinatorRequest,
  FindCoordinatorResponse,
} from "../../protocol/generated/find-coordinator.ts";
import { checkGroupId } from "../../state/groups/group-refusals.ts";
import { kafkaCoordinatorOf } from "../../state/groups/kafka-groups-port.ts";
import type { KafkaCall, KafkaEdge } from "../server/api.ts";
import { toErrorCode } from "../server/to-error-code.ts";
import { transactionCoordinatorOf } from "../transactions/transaction-coordinator.ts";

const KeyType = { group: 0, transaction: 1 } as const;
const SEVERAL_KEYS_FROM = 4;
/**
 * The time for which a request waits for an election. It is short compared with the pause that some clients make after
 * an error.
 */
const LEADER_WAIT_MS = 2_000;

export async function findCoordinator(
  edge: KafkaEdge,
  request: FindCoordinatorRequest,
  call: KafkaCall,
): Promise<FindCoordinatorResponse> {
  const keys = call.version >= SEVERAL_KEYS_FROM ? request.coordinatorKeys : [request.key];
  const places: (TopicPartition | Coordinator)[] = [];
  /** The coordinators are created at most once for a request. */
  let unavailable: Coordinator | undefined;
  for (const key of keys) {
    const place = unavailable ?? (await placeOf(edge, request.keyType, key, call));
    if (!("topic" in place) && place.errorCode === ErrorCode.COORDINATOR_NOT_AVAILABLE) unavailable = place;
    places.push(place);
  }
  const partitions = [...new Map(places.filter((place) => "topic" in place).map((at) => [at.partition, at])).values()];
  const areLed = (): boolean => partitions.every((at) => leaderOf(edge, at) !== undefined);
  if (!areLed()) await awaitView(edge.routing, LEADER_WAIT_MS, call.signal, areLed);
  const coordinators = places.map((place, at) => ({
    key: keys[at],
    ...("topic" in place ? (leaderOf(edge, place) ?? NO_LEADER) : place),
  }));
  return call.version >= SEVERAL_KEYS_FROM ? { coordinators } : { ...coordinators[0] };
}

const refused = (errorCode: number, errorMessage: string | null = null): Coordinator => ({
  errorCode,
  errorMessage,
  nodeId: -1,
  host: "",
  port: -1,
});

const NO_LEADER = refused(
  ErrorCode.COORDINATOR_NOT_AVAILABLE,
  "the coordinator is being elected, or its broker has no kafka.listen; try again in a moment",
);

/** Returns the partition that coordinates a key, or the refusal. */
async function placeOf(
  { routing }: KafkaEdge,
  keyType: number,
  key: string,
  call: KafkaCall,
): Promise<TopicPartition | Coordinator> {
  try {
    if (keyType === KeyType.transaction) {
      if (!(await call.may("describe", "producer", key)))
        return refused(ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED);
      return await transactionCoordinatorOf(routing, key, call);
    }
    if (keyType !== KeyType.group)
      return refused(ErrorCode.INVALID_REQUEST, `key type ${keyType} is not served; use a group or a transactional id`);
    if (!(await call.may("describe", "group", key))) return refused(ErrorCode.GROUP_AUTHORIZATION_FAILED);
    const invalid = checkGroupId(key, { mayBeEmpty: true });
    if (invalid !== undefined) return refused(ErrorCode.INVALID_GROUP_ID, invalid.message);
    await routing.kafkaCalls.ensureCoordinators(call);
    return kafkaCoordinatorOf(key);
  } catch (thrown) {
    const code = toErrorCode(thrown, "producer");
    const { reason, message } = thrown as QuireError;
    // Clients retry this request after no other error.
    return refused(reason === "INVALID_NAME" ? code : ErrorCode.COORDINATOR_NOT_AVAILABLE, message);
  }
}

function leaderOf(edge: KafkaEdge, at: TopicPartition): Coordinator | undefined {
  const { view } = edge.routing;
  const partition = view.partition(at);
  const nodeId = partition && view.seekLeader(partition.replicaSetId)?.nodeId;
  const address = nodeId === undefined ? undefined : edge.addressOf(nodeId);
  return address && { nodeId, host: address.host, port: address.port, errorMessage: null };
}
