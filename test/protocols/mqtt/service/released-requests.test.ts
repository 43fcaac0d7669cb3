import { test } from "node:test";
import { defineMqttControllerCalls } from "../../../../src/protocols/mqtt/service/controller-calls.ts";
import { checkPeerTable } from "../../../support/peer-table.ts";

test("MQTT's requests to the controller keep their JSON, route, feature level and permissions", () =>
  checkPeerTable(
    defineMqttControllerCalls,
    `
operations {"kind":"change-mqtt","command":{}} | controller | writes | 9 | alter cluster
operations {"kind":"metadata-index"} | controller | reads | 9 | describe cluster
transactions {"kind":"create-mqtt-coordinators"} | controller | reads | 9 | none
`,
  ));
