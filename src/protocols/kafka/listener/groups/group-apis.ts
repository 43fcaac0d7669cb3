import { DeleteGroups } from "../../protocol/generated/delete-groups.js";
import { DescribeGroups } from "../../protocol/generated/describe-groups.js";
import { FindCoordinator } from "../../protocol/generated/find-coordinator.js";
import { Heartbeat } from "../../protocol/generated/heartbeat.js";
import { JoinGroup } from "../../protocol/generated/join-group.js";
import { LeaveGroup } from "../../protocol/generated/leave-group.js";
import { ListGroups } from "../../protocol/generated/list-groups.js";
import { OffsetCommit } from "../../protocol/generated/offset-commit.js";
import { OffsetDelete } from "../../protocol/generated/offset-delete.js";
import { OffsetFetch } from "../../protocol/generated/offset-fetch.js";
import { SyncGroup } from "../../protocol/generated/sync-group.js";
import { TxnOffsetCommit } from "../../protocol/generated/txn-offset-commit.js";
import { type KafkaCall, type KafkaEdge, type ServedApi, serve } from "../server/api.js";
import { offsetCommit, offsetDelete, txnOffsetCommit } from "./change-offsets.js";
import { heartbeat, joinGroup, leaveGroup, syncGroup } from "./classic-requests.js";
import { findCoordinator } from "./find-coordinator.js";
import { deleteGroups, describeGroups, listGroups } from "./group-admin.js";
import { GroupEdge } from "./group-edge.js";
import { offsetFetch } from "./offset-fetch.js";

export function groupApis(edge: KafkaEdge): ServedApi[] {
  const groups = new GroupEdge(edge);
  const observing = (call: KafkaCall): KafkaCall => {
    groups.observers.add(call.connection);
    return call;
  };
  return [
    serve(FindCoordinator, (request, call) => findCoordinator(edge, request, call)),
    serve(JoinGroup, (request, call) => joinGroup(groups, request, call)),
    serve(SyncGroup, (request, call) => syncGroup(groups, request, call)),
    serve(Heartbeat, (request, call) => heartbeat(groups, request, call)),
    serve(LeaveGroup, (request, call) => leaveGroup(groups, request, call)),
    serve(OffsetCommit, (request, call) => offsetCommit(groups, request, call)),
    serve(TxnOffsetCommit, (request, call) => txnOffsetCommit(groups, request, call)),
    serve(OffsetFetch, (request, call) => offsetFetch(groups, request, call)),
    serve(OffsetDelete, (request, call) => offsetDelete(groups, request, call)),
    serve(DescribeGroups, (request, call) => describeGroups(groups, request, observing(call))),
    serve(ListGroups, (request, call) => listGroups(groups, request, observing(call))),
    serve(DeleteGroups, (request, call) => deleteGroups(groups, request, call)),
  ];
}
