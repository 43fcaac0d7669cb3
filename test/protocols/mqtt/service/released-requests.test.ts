import { test } from "node:test";
import { defineMqttControllerCalls } from "../../../../src/protocols/mqtt/service/controller-calls.ts";
import { checkPeerTable } from "../../../support/peer-table.ts";

test("MQTT's requests to the controller keep their JSON, route and permissions", () =>
  checkPeerTable(
    defineMqttControllerCalls,
    `
operations {"kind":"change-mqtt","command":{}} | controller | writes | alter cluster
operations {"kind":"metadata-index"} | controller | reads | describe cluster
transactions {"kind":"create-mqtt-coordinators"} | controller | reads | none
`,
  ));
