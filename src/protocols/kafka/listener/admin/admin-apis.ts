import { AlterConfigs } from "../../protocol/generated/alter-configs.js";
import { AlterUserScramCredentials } from "../../protocol/generated/alter-user-scram-credentials.js";
import { CreateAcls } from "../../protocol/generated/create-acls.js";
import { CreatePartitions } from "../../protocol/generated/create-partitions.js";
import { CreateTopics } from "../../protocol/generated/create-topics.js";
import { DeleteAcls } from "../../protocol/generated/delete-acls.js";
import { DeleteRecords } from "../../protocol/generated/delete-records.js";
import { DeleteTopics } from "../../protocol/generated/delete-topics.js";
import { DescribeAcls } from "../../protocol/generated/describe-acls.js";
import { DescribeClientQuotas } from "../../protocol/generated/describe-client-quotas.js";
import { DescribeConfigs } from "../../protocol/generated/describe-configs.js";
import { DescribeLogDirs } from "../../protocol/generated/describe-log-dirs.js";
import { DescribeUserScramCredentials } from "../../protocol/generated/describe-user-scram-credentials.js";
import { IncrementalAlterConfigs } from "../../protocol/generated/incremental-alter-configs.js";
import { type KafkaEdge, type ServedApi, serve } from "../server/api.js";
import { createAcls, deleteAcls, describeAcls } from "./access/acl-requests.js";
import { describeQuotas } from "./access/describe-quotas.js";
import { alterScramCredentials, describeScramCredentials } from "./access/scram-requests.js";
import { alterConfigs, incrementalAlterConfigs } from "./configs/alter-configs.js";
import { configLog } from "./configs/config-log.js";
import { describeConfigs } from "./configs/describe-configs.js";
import { describeLogDirs } from "./describe-log-dirs.js";
import { createPartitions } from "./topics/create-partitions.js";
import { createTopics } from "./topics/create-topics.js";
import { deleteRecords } from "./topics/delete-records.js";
import { deleteTopics } from "./topics/delete-topics.js";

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
