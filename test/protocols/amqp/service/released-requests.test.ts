import { test } from "node:test";
import { defineAmqpCalls } from "../../../../src/protocols/amqp/service/topology/amqp-calls.ts";
import { UsageLimits } from "../../../../src/protocols/amqp/service/usage-limits.ts";
import { checkPeerTable } from "../../../support/peer-table.ts";

test("AMQP's requests between brokers keep their JSON, route and permissions", () =>
  checkPeerTable(
    defineAmqpCalls,
    `
operations {"kind":"change-amqp","command":{}} | controller | writes | alter cluster
operations {"kind":"amqp-version","holder":2} | controller | reads | describe cluster
operations {"kind":"amqp-leases","holders":[2]} | controller | reads | describe cluster
operations {"kind":"await-amqp-version","version":3} | broker | reads | describe cluster
`,
  ));

test("the request for a broker's share of a limit keeps them too", () =>
  checkPeerTable(
    (routing) => new UsageLimits(routing),
    `
operations {"kind":"amqp-usage","counted":{"of":"user channels","name":"ann"}} | broker | reads | describe cluster
`,
  ));
