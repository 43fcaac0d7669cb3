import { AlterConfigs } from "../../protocol/generated/alter-configs.ts";
import { AlterUserScramCredentials } from "../../protocol/generated/alter-user-scram-credentials.ts";
import { CreateAcls } from "../../protocol/generated/create-acls.ts";
import { CreatePartitions } from "../../protocol/generated/create-partitions.ts";
import { CreateTopics } from "../../protocol/generated/create-topics.ts";
import { DeleteAcls } from "../../protocol/generated/delete-acls.ts";
import { DeleteRecords } from "../../protocol/generated/delete-records.ts";
import { DeleteTopics } from "../../protocol/generated/delete-topics.ts";
import { DescribeAcls } from "../../protocol/generated/describe-acls.ts";
import { DescribeClientQuotas } from "../../protocol/generated/describe-client-quotas.ts";
import { DescribeConfigs } from "../../protocol/generated/describe-configs.ts";
import { DescribeLogDirs } from "../../protocol/generated/describe-log-dirs.ts";
import { DescribeUserScramCredentials } from "../../protocol/generated/describe-user-scram-credentials.ts";
import { IncrementalAlterConfigs } from "../../protocol/generated/incremental-alter-configs.ts";
import { type KafkaEdge, type ServedApi, serve } from "../server/api.ts";
import { createAcls, deleteAcls, describeAcls } from "./access/acl-requests.ts";
import { describeQuotas } from "./access/describe-quotas.ts";
import { alterScramCredentials, describeScramCredentials } from "./access/scram-requests.ts";
import { alterConfigs, incrementalAlterConfigs } from "./configs/alter-configs.ts";
import { configLog } from "./configs/config-log.ts";
import { describeConfigs } from "./configs/describe-configs.ts";
import { describeLogDirs } from "./describe-log-dirs.ts";
import { createPartitions } from "./topics/create-partitions.ts";
import { createTopics } from "./topics/create-topics.ts";
import { deleteRecords } from "./topics/delete-records.ts";
import { deleteTopics } from "./topics/delete-topics.ts";

export function adminApis(edge: KafkaEdge): ServedApi[] {
  const log = configLog(edge);
  return [
    serve(CreateTopics, (request, call) => createTopics(edge, request, call, log)),
    serve(DeleteTopics, (request, call) => deleteTopics(edge, request, call)),
    serve(CreatePartitions, (request, call) => createPartitions(edge, request, call)),
    serve(DeleteRecords, (request, call) => deleteRecords(edge, request, call)),
    serve(DescribeConfigs, (request, call) => describeConfigs(edge, request, call)),
    serve(AlterConfigs, (request, call) => alterConfigs(edge, request, call, log)),
    serve(IncrementalAlterConfigs, (request, call) => incrementalAlterConfigs(edge, request, call, log)),
    serve(DescribeAcls, (request, call) => describeAcls(edge, request, call)),
    serve(CreateAcls, (request, call) => createAcls(edge, request, call)),
    serve(DeleteAcls, (request, call) => deleteAcls(edge, request, call)),
    serve(DescribeUserScramCredentials, (request, call) => describeScramCredentials(edge, request, call)),
    serve(AlterUserScramCredentials, (request, call) => alterScramCredentials(edge, request, call)),
    serve(DescribeClientQuotas, (request, call) => describeQuotas(edge, request, call)),
    serve(DescribeLogDirs, (request, call) => describeLogDirs(edge, request, call)),
  ];
}
