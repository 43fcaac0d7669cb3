import { test } from "node:test";
import { defineKafkaCalls } from "../../../../src/protocols/kafka/service/group-requests.ts";
import { checkPeerTable } from "../../../support/peer-table.ts";

test("the requests about Kafka's groups keep their JSON, route and permissions", () =>
  checkPeerTable(
    defineKafkaCalls,
    `
transactions {"kind":"kafka-groups","requests":[{"kind":"list","topic":"t","partition":1}]} | t/1 | reads | none
transactions {"kind":"kafka-groups","requests":[{"kind":"describe","topic":"t","partition":1,"group":"g"}]} | t/1 | reads | describe group g
transactions {"kind":"kafka-groups","requests":[{"kind":"delete","topic":"t","partition":1,"group":"g"}]} | t/1 | writes | delete group g
transactions {"kind":"kafka-groups","requests":[{"kind":"reset","topic":"t","partition":1,"group":"g","offsets":[{"topic":"u"}]}]} | t/1 | writes | read group g, read topic u
transactions {"kind":"kafka-groups","requests":[{"kind":"lag","topic":"t","partition":1}]} | t/1 | reads | describe topic t
transactions {"kind":"create-group-coordinators"} | controller | reads | none
`,
  ));
