import { AlterClientQuotas } from "../../protocol/generated/alter-client-quotas.js";
import { AlterPartitionReassignments } from "../../protocol/generated/alter-partition-reassignments.js";
import { DescribeProducers } from "../../protocol/generated/describe-producers.js";
import { DescribeQuorum } from "../../protocol/generated/describe-quorum.js";
import { DescribeTransactions } from "../../protocol/generated/describe-transactions.js";
import { ElectLeaders } from "../../protocol/generated/elect-leaders.js";
import { ListConfigResources } from "../../protocol/generated/list-config-resources.js";
import { ListPartitionReassignments } from "../../protocol/generated/list-partition-reassignments.js";
import { ListTransactions } from "../../protocol/generated/list-transactions.js";
import { WriteTxnMarkers } from "../../protocol/generated/write-txn-markers.js";
import { type KafkaEdge, type ServedApi, serve } from "../server/api.js";
import { alterQuotas } from "./access/alter-quotas.js";
import { alterReassignments } from "./cluster/alter-reassignments.js";
import { describeQuorum } from "./cluster/describe-quorum.js";
import { electLeaders } from "./cluster/elect-leaders.js";
import { listReassignments } from "./cluster/list-reassignments.js";
import { listConfigResources } from "./configs/list-config-resources.js";
import { abortTransactions } from "./producers/abort-transactions.js";
import { describeProducers } from "./producers/describe-producers.js";
import { describeTransactions, listTransactions } from "./producers/transaction-states.js";

/** The requests with which operators and their tools inspect and steer a running cluster. */
export const operatorApis = (edge: KafkaEdge): ServedApi[] => [
  serve(AlterClientQuotas, (request, call) => alterQuotas(edge, request, call)),
  serve(AlterPartitionReassignments, (request, call) => alterReassignments(edge, request, call)),
  serve(ListPartitionReassignments, (request, call) => listReassignments(edge, request, call)),
  serve(ElectLeaders, (request, call) => electLeaders(edge, request, call)),
  serve(DescribeQuorum, (request, call) => describeQuorum(edge, request, call)),
  serve(ListConfigResources, (request, call) => listConfigResources(edge, request, call)),
  serve(DescribeProducers, (request, call) => describeProducers(edge, request, call)),
  serve(WriteTxnMarkers, (request, call) => abortTransactions(edge, request, call)),
  serve(ListTransactions, (request, call) => listTransactions(edge, request, call)),
  serve(DescribeTransactions, (request, call) => describeTransactions(edge, request, call)),
];
