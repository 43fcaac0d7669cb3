/** The permissions for the requests that a broker sends to another one on behalf of a user. A broker's own requests need none. */

import type { Permission } from "../../base/access/access.js";
import { unreachable } from "../../base/assert.js";
import type { Caller } from "../../base/call-context.js";
import type { PartitionRequest } from "../../core/broker/queues/queues-port.js";
import type { TransactionRequest } from "../../core/broker/transactions/transactions-port.js";
import type { AccessCommand } from "../../core/cluster/access-info.js";
import type { QueueCommand } from "../../core/cluster/queue-info.js";
import type { KafkaGroupRequest } from "../../protocols/kafka/service/group-requests.js";
import type { HalfRequest } from "../../protocols/rocketmq/service/half-requests.js";
import type { PeerRequest } from "../../server/routing/queues/peer-requests.js";
import { namesAuthors } from "../../server/routing/queues/queue-authors.js";
import type { TransactionPeerRequest } from "../../server/routing/transactions/peer-requests.js";
import {
  asProducer,
  type Lookup,
  onCluster,
  onGroup,
  onJobs,
  onQueue,
  onTopic,
  queueOf,
  toConfigureQueue,
  toCreateToken,
  toDeleteToken,
  toListJobs,
  toSetUser,
} from "./needs.js";

/** For the requests that no call of a user causes. */
const BROKERS_ONLY = [onCluster("alter")];

export function toAskQueues(request: PeerRequest, lookup: Lookup): Permission[] {
  switch (request.kind) {
    case "change":
      return [...toChange(request.command, lookup), ...(namesAuthors(request.command) ? [onCluster("alter")] : [])];
    case "partitions":
      return request.requests.flatMap((each) => toAskPartition(each, lookup));
    case "report":
      return request.groups.filter((id) => lookup.queues.view.group(id) !== undefined).flatMap((id) => onQueue("describe", queueOf(lookup, id)));
    case "flows":
      return request.request.kind === "view" || request.request.kind === "children" ? [onTopic("read", request.request.topic)] : BROKERS_ONLY;
    case "wait":
      return toListJobs(queueOf(lookup, request.group));
    case "peek":
    case "take":
      return onJobs("read", queueOf(lookup, request.group), lookup);
    case "connected":
    case "users":
    case "borrow":
    case "permits":
      return BROKERS_ONLY;
    default:
      return unreachable(request);
  }
}

function toChange(command: QueueCommand, lookup: Lookup): Permission[] {
  switch (command.kind) {
    case "configure-queue":
      return [...toConfigureQueue(command, lookup), ...(command.restarts === true ? [onGroup("delete", command.name)] : [])];
    case "configure-share-group":
      return [onGroup("alter", command.name)];
    case "delete-queue":
      return onQueue("delete", { topic: command.topic, group: command.name });
    case "set-schedule":
      return [onTopic("write", command.schedule.topic)];
    case "delete-schedule":
      return [onTopic("write", command.topic)];
    default:
      return unreachable(command);
  }
}

const OPERATION_OF = {
  begin: "describe",
  position: "describe",
  settle: "read",
  receipt: "read",
  cancel: "alter",
  reschedule: "alter",
  resolve: "alter",
  drain: "delete",
} as const;

function toAskPartition({ kind, group }: PartitionRequest, lookup: Lookup): Permission[] {
  if (kind === "join" || kind === "leave" || kind === "count" || kind === "get" || kind === "purge" || kind === "close" || kind === "owed-letters")
    return BROKERS_ONLY;
  const queue = queueOf(lookup, group);
  const showsJobs = kind === "list" || kind === "find" || kind === "inspect" || kind === "newest" || kind === "describe";
  if (showsJobs) return toListJobs(queue);
  const operation = OPERATION_OF[kind];
  return operation === "describe" ? onQueue(operation, queue) : onJobs(operation, queue, lookup);
}

export function toAskTransactions(request: TransactionPeerRequest, lookup: Lookup): Permission[] {
  switch (request.kind) {
    case "partitions":
      return request.requests.flatMap((each) => toAskLeader(each, lookup));
    case "half-messages":
      return toAskHalfMessages(request.request);
    case "kafka-groups":
      return request.requests.flatMap(toAskKafkaGroups);
    case "report":
      return [onCluster("describe")];
    case "create-coordinators":
    case "create-group-coordinators":
    case "create-mqtt-coordinators":
      return [];
    default:
      return unreachable(request);
  }
}

function toAskHalfMessages(request: HalfRequest): Permission[] {
  if (request.kind === "producers" || request.kind === "check") return BROKERS_ONLY;
  if (request.kind === "list") return [onTopic("read", request.topic)];
  return [onTopic(request.kind === "decide" && request.user === undefined ? "alter" : "write", request.topic)];
}

function toAskKafkaGroups(request: KafkaGroupRequest): Permission[] {
  // The broker that asks leaves out the groups that its caller may not see.
  if (request.kind === "list") return [];
  if (request.kind === "lag") return [onTopic("describe", request.topic)];
  if (request.kind === "reset") return [onGroup("read", request.group), ...request.offsets.map(({ topic }) => onTopic("read", topic))];
  return [onGroup(request.kind, request.group)];
}

function toAskLeader(request: TransactionRequest, lookup: Lookup): Permission[] {
  switch (request.kind) {
    case "register":
      return asProducer(lookup, request.named?.producerId ?? 0);
    case "fence":
      return asProducer(lookup, request.producerId);
    case "end":
      // The coordinator compares the user with the owner of the producer.
      return [];
    case "describe":
      return [onCluster("describe")];
    case "pause":
    case "resume":
      return [onCluster("alter")];
    case "hold-offset":
      return onQueue("read", request);
    case "hold-jobs":
      return onQueue("read", queueOf(lookup, request.group));
    case "admit":
    case "outcome":
    case "marker":
      return BROKERS_ONLY;
    default:
      return unreachable(request);
  }
}

export function toChangeAccess(command: AccessCommand, caller: Caller): Permission[] {
  if (command.kind === "set-user") return toSetUser({ user: command.user, setsRoles: command.roles !== undefined }, caller);
  if (command.kind === "create-token") return toCreateToken(command.user, caller);
  return command.kind === "delete-token" ? toDeleteToken(command.user, caller) : [onCluster("alter")];
}
