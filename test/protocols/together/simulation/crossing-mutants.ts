import { inMix, leftTo, type Mutant, mutantsOf } from "../../../simulation/mutants/mutant.ts";

const mutant = mutantsOf("access");
const CROSSING = ["crossing rules"];
const DENIALS = "test/protocols/together/permissions/denials.slow.test.ts";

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
  leftTo(
    DENIALS,
    mutant("a publisher reaches a denied MQTT topic through the dead letters of another user's queue", [
      "protocols/amqp/service/crossing/subscribers-target.ts",
      "isRelayed && ",
      "false && ",
    ]),
  ),
  leftTo(
    DENIALS,
    mutant("an open stream ignores a new source of its topic", [
      "server/security/user-permissions.ts",
      "hasNewSources && hasDenials(this)",
      "false",
    ]),
  ),
];
