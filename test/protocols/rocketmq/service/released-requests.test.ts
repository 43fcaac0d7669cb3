import { test } from "node:test";
import { defineGroupCalls } from "../../../../src/protocols/rocketmq/service/groups/group-calls.ts";
import type { RemotingCoordinator } from "../../../../src/protocols/rocketmq/service/groups/remoting-coordinator.ts";
import { defineHalfCalls } from "../../../../src/protocols/rocketmq/service/half-requests.ts";
import { checkPeerTable } from "../../../support/peer-table.ts";

test("the requests about half messages keep their JSON, route and permissions", () =>
  checkPeerTable(
    defineHalfCalls,
    `
transactions {"kind":"half-messages","request":{"kind":"store","topic":"t","partition":1}} | t/1 | writes | write topic t
transactions {"kind":"half-messages","request":{"kind":"decide","topic":"t","partition":1}} | t/1 | writes | alter topic t
transactions {"kind":"half-messages","request":{"kind":"decide","topic":"t","partition":1,"user":"ada"}} | t/1 | writes | write topic t
transactions {"kind":"half-messages","request":{"kind":"list","topic":"t","partition":1}} | t/1 | reads | read topic t
transactions {"kind":"half-messages","request":{"kind":"producers","topic":"t","partition":1}} | t/1 | writes | alter cluster
transactions {"kind":"half-messages","request":{"kind":"check","topic":"t","partition":1}} | t/1 | writes | alter cluster
`,
  ));

test("the requests about Remoting groups keep their JSON, route and permissions", () =>
  checkPeerTable(
    (routing) => defineGroupCalls(routing, {} as RemotingCoordinator),
    `
operations {"kind":"remoting-group","group":"g","request":{"type":"open","topics":[]}} | controller | reads | alter cluster
operations {"kind":"remoting-offsets","requests":[{"topic":"t","partition":1}]} | t/1 | writes | alter cluster
`,
  ));
