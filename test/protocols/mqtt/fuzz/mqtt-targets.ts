/** The parsers of MQTT's packets and saved sessions. */

import { QuireError } from "../../../../src/base/errors.ts";
import { MqttRefusal } from "../../../../src/protocols/mqtt/listener/reason-codes.ts";
import { checkPage } from "../../../../src/protocols/mqtt/state/sessions/backup/saved-rows.ts";
import type { Target } from "../../../fuzz/target.ts";
import { conversation, readAll } from "../listener/codec/client-packets.ts";
import { SAVED_ROWS } from "../support/saved-rows.ts";

function target(name: string, valid: readonly Buffer[], before: readonly Buffer[]): Target {
  function parse(bytes: Buffer): unknown {
    try {
      return readAll(Buffer.concat([...before, bytes]), 1_000);
    } catch (thrown) {
      throw thrown instanceof MqttRefusal ? new QuireError("INVALID_FIELD", thrown.message) : thrown;
    }
  }
  return { name, valid: () => valid, parse, refusals: ["INVALID_FIELD"] };
}

export const mqttTargets: readonly Target[] = ([4, 5] as const).flatMap((version) => {
  const [connect, others] = [conversation(version).slice(0, 1), conversation(version).slice(1)];
  return [
    target(`CONNECT of MQTT level ${version}`, connect, []),
    target(`packets of MQTT level ${version}`, others, connect),
  ];
});

export const mqttBackupTargets: readonly Target[] = [
  {
    name: "a page of saved MQTT sessions",
    valid: () => [Buffer.from(JSON.stringify(SAVED_ROWS))],
    parse: (bytes) => {
      checkPage(bytes.toString(), () => true);
      return bytes;
    },
    refusals: ["INVALID_FIELD"],
  },
];
