/** The listener and the settings of MQTT. */

import { isStoredName, STORED_NAMES } from "../../../base/access/access-names.ts";
import { KIB, MIB } from "../../../base/limits.ts";
import { bytes, choice, duration, integer, origins, text, yesOrNo } from "../../../base/settings/kinds.ts";
import {
  type CheckedConfig,
  type HasProtocols,
  type ProtocolSettings,
  type SectionOf,
  sectionOf,
} from "../../../base/settings/protocol-settings.ts";
import { mqttLimits } from "./mqtt-limits.ts";

const SECOND_MS = 1000;
const DAY_MS = 86_400_000;

const settings = {
  inflightMax: integer({
    default: 64,
    min: 1,
    max: mqttLimits.inflight,
    doc: "Maximum number of unacknowledged messages that an MQTT client is sent. Its Receive Maximum can lower it.",
  }),
  // A Mosquitto bridge acknowledges and drops the messages beyond its own limit, which is 20 by default.
  qos2InflightMax: integer({
    default: 20,
    min: 1,
    max: mqttLimits.inflight,
    doc: "The same when a message with QoS 2 is sent to a client of MQTT 3.1.1, which cannot state its own limit.",
  }),
  queuedMax: integer({
    default: 100_000,
    min: 1,
    max: mqttLimits.queuedPerBroker,
    doc:
      "Maximum number of messages that wait in memory for a slow MQTT client. " +
      "The backlog of a persistent session does not count.",
  }),
  emojiNames: yesOrNo({
    default: true,
    doc: "Whether MQTT 3.1.1 subscribers get MQTT topics with emoji or other characters from U+FDD0 on.",
  }),
  receiveMax: integer({
    default: 1_024,
    min: 1,
    max: 65_535,
    doc: "Maximum number of unacknowledged messages that the broker takes from an MQTT client.",
  }),
  packetBytesMax: bytes({
    default: 2 * MIB,
    min: KIB,
    max: 17 * MIB,
    doc: "Maximum size of a packet from an MQTT client. A message must also fit into a record of its topic.",
  }),
  sessionExpiryMsMax: duration({
    default: 30 * DAY_MS,
    min: 0,
    max: 3_650 * DAY_MS,
    doc:
      "Longest time for which an MQTT session outlives its connection. " +
      "Persistent sessions of MQTT 3.1.1 get this time.",
  }),
  keepAliveMsMax: duration({
    default: 0,
    min: 0,
    max: 64_800 * SECOND_MS,
    doc: "Keep-alive for MQTT 5 clients that ask for a longer one or for none. 0: no limit.",
  }),
  sysIntervalMs: duration({
    default: 10 * SECOND_MS,
    min: 0,
    max: DAY_MS,
    doc: "Time between two updates of the statistics below `$SYS/broker`. 0: no statistics.",
  }),
  connectionsMax: integer({
    default: 150_000,
    min: 1,
    max: 1_000_000,
    doc:
      "Maximum number of MQTT connections of this broker. " +
      "They get at most three quarters of its limit of open files.",
  }),
  strictSubscriptions: yesOrNo({
    default: false,
    doc: "Whether an MQTT subscription needs one rule for all its MQTT topics. Otherwise it gets the allowed ones.",
  }),
  // Closing is the default, because MQTT 3.1.1 cannot tell a client that an acknowledged message was not stored.
  deniedPublish: choice({
    default: "auto",
    of: ["auto", "close", "drop"],
    doc:
      "Whether a denied MQTT message that cannot get a reason code closes its connection, or is dropped. " +
      "`auto` closes until `quire mqtt import` has run.",
  }),
  anonymousUser: text({
    default: "",
    lengthMax: 128,
    doc:
      "Admits MQTT clients without credentials, under the rules and quotas of this user. " +
      "Without it, `auth.mode` decides.",
  }),
  exchange: text({
    default: "",
    lengthMax: 255,
    doc: "AMQP exchange that gets the messages of MQTT clients and passes its own to them, usually `amq.topic`.",
  }),
  vhost: text({
    default: "/",
    lengthMin: 1,
    lengthMax: 255,
    doc: "Virtual host of `mqtt.exchange`.",
  }),
  origins: origins({
    doc:
      "Web pages that may use MQTT without a password or token, " +
      "beside those on `localhost` and on the broker's host. `*`: all.",
  }),
};

export const mqttSettings: ProtocolSettings = {
  name: "mqtt",
  title: "MQTT",
  usualPort: 1883,
  clientsFindLeaders: false,
  connectWith: (addresses) => addresses.map((address) => `mqtt://${address}`).join(" "),
  contradictions: anonymousContradictions,
  settings,
};

export type MqttConfig = SectionOf<typeof settings>;

export const mqttConfig = (config: HasProtocols): MqttConfig =>
  sectionOf(config, { name: mqttSettings.name, settings });

function anonymousContradictions(config: CheckedConfig): string[] {
  const { auth, security } = config;
  const user = mqttConfig(config).anonymousUser;
  if (user === "") return [];
  if (!isStoredName(user))
    return [`mqtt.anonymousUser is ${JSON.stringify(user)}, which is not the name of a user; ` + `use ${STORED_NAMES}`];
  if (auth.administrators.includes(user))
    return [
      `mqtt.anonymousUser is ${user}, who is in auth.administrators, so no rule would apply; choose another name`,
    ];
  return security.required
    ? [
        "security.required is true, but mqtt.anonymousUser admits clients without a login; " +
          "remove one of the two settings",
      ]
    : [];
}
