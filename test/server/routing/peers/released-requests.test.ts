import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { defineControllerCalls } from "../../../../src/server/routing/operations/controller-calls.ts";
import { defineQueueCalls } from "../../../../src/server/routing/queues/queue-calls.ts";
import { defineTransactionCalls } from "../../../../src/server/routing/transactions/transaction-calls.ts";
import { checkPeerTable } from "../../../support/peer-table.ts";

test("the requests to the controller keep their JSON, route and permissions", () =>
  checkPeerTable(
    defineControllerCalls,
    `
operations {"kind":"set-broker-state","nodeId":2,"state":"active"} | controller | writes | alter cluster
operations {"kind":"check-removal","nodeId":2} | controller | reads | alter cluster
operations {"kind":"broker-progress","nodeId":2} | controller | reads | describe cluster
operations {"kind":"start-moves","moves":[],"pin":true} | controller | writes | alter cluster
operations {"kind":"list-moves","count":1} | controller | reads | describe cluster
operations {"kind":"list-moves","topic":"t","count":1} | controller | reads | describe topic t
operations {"kind":"cancel-moves","topic":"t"} | controller | writes | alter cluster
operations {"kind":"throttle-moves","bytesPerSecond":1} | controller | writes | alter cluster
operations {"kind":"group-version","name":"g"} | controller | reads | none
operations {"kind":"topic-version","name":"t"} | controller | reads | none
operations {"kind":"edit-topic","name":"t","change":{"ifVersion":1}} | controller | writes | alter topic t
operations {"kind":"describe-store","afterTopicId":""} | controller | reads | alter cluster
operations {"kind":"take-over-store"} | controller | writes | alter cluster
operations {"kind":"attach-topic","name":"t"} | controller | writes | alter cluster
operations {"kind":"describe-quorum"} | controller | reads | describe cluster
operations {"kind":"issued-ids","queueId":7,"producerId":0} | controller | reads | none
`,
  ));

test("the requests about queue groups keep their JSON, route and permissions", () =>
  checkPeerTable(
    defineQueueCalls,
    `
queues {"kind":"change","command":{"kind":"configure-queue","topic":"t","name":"q","settings":{}}} | controller | writes | describe group q, describe topic t
queues {"kind":"change","command":{"kind":"configure-queue","topic":"t","name":"q","settings":{},"restarts":true}} | controller | writes | describe group q, describe topic t, delete group q
queues {"kind":"change","command":{"kind":"configure-queue","topic":"t","name":"q","settings":{},"by":{}}} | controller | writes | describe group q, describe topic t, alter cluster
queues {"kind":"change","command":{"kind":"configure-share-group","name":"q"}} | controller | writes | alter group q
queues {"kind":"change","command":{"kind":"delete-queue","topic":"t","name":"q"}} | controller | writes | delete group q, describe topic t
queues {"kind":"change","command":{"kind":"set-schedule","schedule":{"topic":"t"}}} | controller | writes | write topic t
queues {"kind":"change","command":{"kind":"set-schedule","schedule":{"topic":"t"},"authors":[]}} | controller | writes | write topic t, alter cluster
queues {"kind":"change","command":{"kind":"delete-schedule","topic":"t"}} | controller | writes | write topic t
queues {"kind":"borrow","group":7,"demands":[]} | controller | writes | alter cluster
queues {"kind":"permits","group":7,"reports":[]} | controller | writes | alter cluster
queues {"kind":"partitions","requests":[{"kind":"begin","topic":"t","partition":1,"group":7}]} | t/1 | reads | describe group q, describe topic t
queues {"kind":"partitions","requests":[{"kind":"position","topic":"t","partition":1,"group":7}]} | t/1 | reads | describe group q, describe topic t
queues {"kind":"partitions","requests":[{"kind":"settle","topic":"t","partition":1,"group":7}]} | t/1 | writes | read group q, read topic t
queues {"kind":"partitions","requests":[{"kind":"receipt","topic":"t","partition":1,"group":7}]} | t/1 | reads | read group q, read topic t
queues {"kind":"partitions","requests":[{"kind":"cancel","topic":"t","partition":1,"group":7}]} | t/1 | writes | alter group q, describe topic t
queues {"kind":"partitions","requests":[{"kind":"reschedule","topic":"t","partition":1,"group":7}]} | t/1 | writes | alter group q, describe topic t
queues {"kind":"partitions","requests":[{"kind":"resolve","topic":"t","partition":1,"group":7}]} | t/1 | writes | alter group q, describe topic t
queues {"kind":"partitions","requests":[{"kind":"drain","topic":"t","partition":1,"group":7}]} | t/1 | writes | delete group q, describe topic t
queues {"kind":"partitions","requests":[{"kind":"list","topic":"t","partition":1,"group":7}]} | t/1 | reads | describe group q, read topic t
queues {"kind":"partitions","requests":[{"kind":"find","topic":"t","partition":1,"group":7}]} | t/1 | reads | describe group q, read topic t
queues {"kind":"partitions","requests":[{"kind":"inspect","topic":"t","partition":1,"group":7}]} | t/1 | reads | describe group q, read topic t
queues {"kind":"partitions","requests":[{"kind":"newest","topic":"t","partition":1,"group":7}]} | t/1 | reads | describe group q, read topic t
queues {"kind":"partitions","requests":[{"kind":"describe","topic":"t","partition":1,"group":7}]} | t/1 | reads | describe group q, read topic t
queues {"kind":"partitions","requests":[{"kind":"join","topic":"t","partition":1,"group":7}]} | t/1 | writes | alter cluster
queues {"kind":"partitions","requests":[{"kind":"leave","topic":"t","partition":1,"group":7}]} | t/1 | writes | alter cluster
queues {"kind":"partitions","requests":[{"kind":"count","topic":"t","partition":1,"group":7}]} | t/1 | writes | alter cluster
queues {"kind":"partitions","requests":[{"kind":"get","topic":"t","partition":1,"group":7}]} | t/1 | writes | alter cluster
queues {"kind":"partitions","requests":[{"kind":"purge","topic":"t","partition":1,"group":7}]} | t/1 | writes | alter cluster
queues {"kind":"partitions","requests":[{"kind":"close","topic":"t","partition":1,"group":7}]} | t/1 | writes | alter cluster
queues {"kind":"partitions","requests":[{"kind":"owed-letters","topic":"t","partition":1,"group":7}]} | t/1 | writes | alter cluster
queues {"kind":"flows","request":{"kind":"view","topic":"t","partition":1}} | t/1 | reads | read topic t
queues {"kind":"flows","request":{"kind":"children","topic":"t","partition":1}} | t/1 | reads | read topic t
queues {"kind":"flows","request":{"kind":"report","topic":"t","partition":1}} | t/1 | reads | alter cluster
queues {"kind":"flows","request":{"kind":"audit","topic":"t","partition":1}} | t/1 | reads | alter cluster
queues {"kind":"relatives","request":{"kind":"held-keys","topic":"t","partition":1}} | t/1 | reads | alter cluster
queues {"kind":"report","groups":[7,8]} | broker | reads | describe group q, describe topic t
queues {"kind":"peek","group":7,"waitMs":0} | broker | reads | read group q, read topic t
queues {"kind":"take","group":7} | broker | writes | read group q, read topic t
queues {"kind":"wait","group":7,"jobs":[],"waitMs":0} | broker | reads | describe group q, read topic t
queues {"kind":"connected","workers":[]} | broker | reads | alter cluster
queues {"kind":"repeated","attempts":[]} | broker | reads | alter cluster
queues {"kind":"users","group":7,"where":""} | broker | reads | alter cluster
`,
  ));

test("the requests about transactions keep their JSON, route and permissions", () =>
  checkPeerTable(
    defineTransactionCalls,
    `
transactions {"kind":"partitions","requests":[{"kind":"register","topic":"t","partition":1}]} | t/1 | reads | none
transactions {"kind":"partitions","requests":[{"kind":"register","topic":"t","partition":1,"named":{"producerId":5}}]} | t/1 | reads | write producer p
transactions {"kind":"partitions","requests":[{"kind":"fence","topic":"t","partition":1,"producerId":5}]} | t/1 | reads | write producer p
transactions {"kind":"partitions","requests":[{"kind":"end","topic":"t","partition":1}]} | t/1 | reads | none
transactions {"kind":"partitions","requests":[{"kind":"describe","topic":"t","partition":1}]} | t/1 | reads | describe cluster
transactions {"kind":"partitions","requests":[{"kind":"pause","topic":"t","partition":1}]} | t/1 | reads | alter cluster
transactions {"kind":"partitions","requests":[{"kind":"resume","topic":"t","partition":1}]} | t/1 | reads | alter cluster
transactions {"kind":"partitions","requests":[{"kind":"hold-offset","topic":"t","partition":1,"group":"g"}]} | t/1 | reads | read group g, read topic t
transactions {"kind":"partitions","requests":[{"kind":"hold-jobs","topic":"t","partition":1,"group":7}]} | t/1 | reads | read group q, read topic t
transactions {"kind":"partitions","requests":[{"kind":"admit","topic":"t","partition":1}]} | t/1 | reads | alter cluster
transactions {"kind":"partitions","requests":[{"kind":"outcome","topic":"t","partition":1}]} | t/1 | reads | alter cluster
transactions {"kind":"partitions","requests":[{"kind":"marker","topic":"t","partition":1}]} | t/1 | reads | alter cluster
transactions {"kind":"report"} | broker | reads | describe cluster
transactions {"kind":"create-coordinators"} | controller | reads | none
`,
  ));

test("brokers get no further RPC for each other: a new request or stream is a row of Peers", () => {
  const proto = readFileSync("proto/quire/internal/v1/peer.proto", "utf8");
  const released =
    "Bulk Control Probe Found RegisterBroker ChangeGroup DeleteGroup RecordProducerUse ReportCompleteness ReportMoves " +
    "ReportStatistics ReportRows ReportPartitions ReportHistory Relay MqttPipe Ask AskTransactions ChangeAccess " +
    "GetAccessVersion Operate AwaitVersions";
  assert.deepEqual(proto.match(/(?<=^ *rpc )\w+/gm), released.split(" "));
});
