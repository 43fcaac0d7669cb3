import { inMix, type Mutant, mutantsOf } from "../../../simulation/mutants/mutant.ts";

const mutant = mutantsOf("access");
const CROSSING = ["crossing rules"];

export const togetherRuleMutants: readonly Mutant[] = [
  inMix(
    CROSSING,
    mutant("a dead letter reaches an MQTT topic that its author is denied", [
      "protocols/amqp/service/dead-letters/send-dead-letters.ts",
      " ?? rights.nameRefusal(message, taken)",
      "",
    ]),
  ),
  inMix(
    CROSSING,
    mutant("a binding gets the messages of AMQP clients for an MQTT topic that its author is denied", [
      "protocols/amqp/service/topology/router.ts",
      "walk.toRead ??= this.#guard.toReadIn?.(reached, walk.message);",
      "",
    ]),
  ),
  inMix(
    CROSSING,
    mutant("a user who is denied the exchange sees a retained message", [
      "protocols/mqtt/service/mqtt-service.ts",
      'mqtt.exchange?.needs("read", name, "") ?? []',
      "[]",
    ]),
  ),
];
