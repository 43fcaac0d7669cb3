import { AlterClientQuotas } from "../../protocol/generated/alter-client-quotas.ts";
import { AlterPartitionReassignments } from "../../protocol/generated/alter-partition-reassignments.ts";
import { DescribeProducers } from "../../protocol/generated/describe-producers.ts";
import { DescribeQuorum } from "../../protocol/generated/describe-quorum.ts";
import { DescribeTransactions } from "../../protocol/generated/describe-transactions.ts";
import { ElectLeaders } from "../../protocol/generated/elect-leaders.ts";
import { ListConfigResources } from "../../protocol/generated/list-config-resources.ts";
import { ListPartitionReassignments } from "../../protocol/generated/list-partition-reassignments.ts";
import { ListTransactions } from "../../protocol/generated/list-transactions.ts";
import { WriteTxnMarkers } from "../../protocol/generated/write-txn-markers.ts";
import { type KafkaEdge, type ServedApi, serve } from "../server/api.ts";
import { alterQuotas } from "./access/alter-quotas.ts";
import { alterReassignments } from "./cluster/alter-reassignments.ts";
import { describeQuorum } from "./cluster/describe-quorum.ts";
import { electLeaders } from "./cluster/elect-leaders.ts";
import { listReassignments } from "./cluster/list-reassignments.ts";
import { listConfigResources } from "./configs/list-config-resources.ts";
import { abortTransactions } from "./producers/abort-transactions.ts";
import { describeProducers } from "./producers/describe-producers.ts";
import { describeTransactions, listTransactions } from "./producers/transaction-states.ts";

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
