import { DeleteGroups } from "../../protocol/generated/delete-groups.ts";
import { DescribeGroups } from "../../protocol/generated/describe-groups.ts";
import { FindCoordinator } from "../../protocol/generated/find-coordinator.ts";
import { Heartbeat } from "../../protocol/generated/heartbeat.ts";
import { JoinGroup } from "../../protocol/generated/join-group.ts";
import { LeaveGroup } from "../../protocol/generated/leave-group.ts";
import { ListGroups } from "../../protocol/generated/list-groups.ts";
import { OffsetCommit } from "../../protocol/generated/offset-commit.ts";
import { OffsetDelete } from "../../protocol/generated/offset-delete.ts";
import { OffsetFetch } from "../../protocol/generated/offset-fetch.ts";
import { SyncGroup } from "../../protocol/generated/sync-group.ts";
import { TxnOffsetCommit } from "../../protocol/generated/txn-offset-commit.ts";
import { type KafkaCall, type KafkaEdge, type ServedApi, serve } from "../server/api.ts";
import { offsetCommit, offsetDelete, txnOffsetCommit } from "./change-offsets.ts";
import { heartbeat, joinGroup, leaveGroup, syncGroup } from "./classic-requests.ts";
import { findCoordinator } from "./find-coordinator.ts";
import { deleteGroups, describeGroups, listGroups } from "./group-admin.ts";
import { GroupEdge } from "./group-edge.ts";
import { offsetFetch } from "./offset-fetch.ts";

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
