import { isDeepStrictEqual } from "node:util";
import { KIB, MIB } from "../../../src/base/limits.ts";
import type { Difference } from "../../support/finder/difference.ts";
import type { Mismatch } from "../../support/finder/mismatch.ts";
import { inWords, outcomes } from "./outcomes.ts";
import type { Step } from "./step.ts";

type Row = Difference<Step>;

const STANDARD = "The standard demands it.";
const ALLOWED = "The standard allows both.";

const CLOSED = "end | disconnect 0x81, end | disconnect 0x82, end";
const STORED = "puback, witness gets m q1";

const isChange = (mismatch: Mismatch<Step>, field: string, original: unknown, quire: unknown): boolean =>
  mismatch.field === field && mismatch.original === original && mismatch.quire === quire;

function isAnnouncedLimit(mismatch: Mismatch<Step>): boolean {
  const { field, original, quire } = mismatch;
  if (field === "packets.properties.maximumPacketSize")
    return original === undefined && Number(quire) > 2 * MIB - 6 * KIB && Number(quire) <= 2 * MIB;
  return (
    isChange(mismatch, "packets.properties.receiveMaximum", 20, 1_024) ||
    isChange(mismatch, "packets.properties.topicAliasMaximum", 10, 64)
  );
}

const SESSIONS: readonly Row[] = [
  {
    area: "Session expiry",
    inQuire:
      "A session ends after `mqtt.sessionExpiryMsMax`, 30 days by default, also in MQTT 3.1.1. CONNACK announces a " +
      "shortened interval. Retention shortens a backlog; Mosquitto drops the messages beyond 1,000 instead.",
    reason: "Devices that never return must not fill the disk.",
    covers: ({ step, field, original, quire }) =>
      field === "packets.properties.sessionExpiryInterval" &&
      original === undefined &&
      step.kind === "connect" &&
      step.options?.properties?.sessionExpiryInterval === 2 ** 32 - 1 &&
      (quire === 30 * 86_400 || quire === 7_200),
  },
  {
    area: "Keep-alive",
    inQuire:
      "A silent client is closed up to 1 s late, with 0x8D in MQTT 5. `mqtt.keepAliveMsMax` does not apply to MQTT " +
      "3.1.1. Mosquitto closes up to 6 s late, and refuses such a client if it exceeds `max_keepalive`.",
    reason: "A client of MQTT 3.1.1 cannot be told another keep-alive.",
    covers: outcomes({
      silence: ["connack, end, witness gets will q1", "connack, disconnect 0x8d, end, witness gets will q1"],
      "a long keep-alive": ["connack 0x2, end", "connack"],
    }),
  },
  {
    area: "Wills",
    inQuire:
      "A will is published at every takeover, after DISCONNECT with an error code, and as soon as its session ends. " +
      "Mosquitto discards it after such a DISCONNECT or if the new connection resumes the session. It discards a " +
      "delayed will at a clean start, and delays one beyond a session that ends with its connection.",
    reason: STANDARD,
    covers: outcomes({
      "a takeover that resumes the session": ["connack, end", "connack, end, witness gets will q0"],
      "a delayed will and a clean start": ["connack", "connack, witness gets will q0"],
      "a delayed will without a session": ["end", "end, witness gets will q0"],
      "DISCONNECT with an error": ["end", "end, witness gets will q0"],
    }),
    diverges: true,
  },
  {
    area: "Wills",
    inQuire:
      "No will is published if its client reconnects within 10 s after its broker fails or stops, or if " +
      "[a later connection cancels it](docs/reference/mqtt.md#wills-and-new-client-ids).",
    reason: "The device is online.",
  },
];

const DELIVERIES: readonly Row[] = [
  {
    area: "Order",
    inQuire:
      "Messages with different MQTT topics can overtake each other if they are in different partitions, and so can " +
      "QoS 0 and a higher QoS in a persistent session. Retained messages and PUBRELs come in another order.",
    reason: "The standard orders only the messages of one publisher with the same MQTT topic and QoS.",
  },
  {
    area: "Overlaps",
    inQuire:
      "A message for [overlapping subscriptions](docs/reference/mqtt.md#overlapping-subscriptions) arrives once per " +
      "Subscription Identifier at the highest QoS, and once more for a shared subscription. Mosquitto sends it once " +
      "per subscription in MQTT 5, and only for the first match in MQTT 3.1.1.",
    reason: "The standard demands the highest QoS, and a copy of its own for a shared subscription.",
    covers: outcomes({
      "overlaps without identifiers": [
        "puback, s gets m q0, s gets m q1 | puback, s gets m q1, s gets m q0",
        "puback, s gets m q1",
      ],
      "overlaps in MQTT 3.1.1": ["puback, s gets m q0", "puback, s gets m q1"],
      "a share beside a subscription in MQTT 3.1.1": ["puback, s gets m q1", "puback, 2 × s gets m q1"],
    }),
    diverges: true,
  },
  {
    area: "Options",
    inQuire:
      "No Local also applies to retained messages, and a repeated SUBSCRIBE replaces No Local and Retain As Published.",
    reason: STANDARD,
    covers: outcomes({
      "No Local and a retained message": ["suback, p gets m q0 retained", "suback"],
      "replaced options": ["s gets m q0", "s gets m q0 retained"],
    }),
    diverges: true,
  },
  {
    area: "Retained",
    inQuire: "A filter that appears twice in one SUBSCRIBE gets its retained messages once.",
    reason: "One packet must not multiply them.",
    covers: outcomes({
      "a filter twice in a packet": ["suback, 2 × s gets m q0 retained", "suback, s gets m q0 retained"],
    }),
  },
  {
    area: "UNSUBSCRIBE",
    inQuire: "The messages that wait in a persistent session for the removed subscription are no longer sent.",
    reason: ALLOWED,
    covers: outcomes({ "a backlog at UNSUBSCRIBE": ["s gets n q1", ""] }),
    diverges: true,
  },
  {
    area: "Shares",
    inQuire:
      "Messages go to the online members that have room, and wait in the group if there is none. An unacknowledged " +
      "message with QoS 1 returns to the group, and is sent without DUP even to the same member. Mosquitto also " +
      "gives offline members their turns.",
    reason: "No message waits for a member that may never return.",
    covers: outcomes({
      "an offline member": ["2 × puback, t gets n q1", "2 × puback, t gets m q1, t gets n q1"],
      "an offline group with QoS 0": ["connack", "connack, s gets m q0"],
      "an unacknowledged shared message": ["connack, s gets m q1 dup", "connack, s gets m q1"],
    }),
    diverges: true,
  },
  {
    area: "Window",
    inQuire:
      "A client has at most `mqtt.inflightMax` messages in flight, even with a higher Receive Maximum. In a session " +
      "that ends with its connection, QoS 0 waits behind the messages that wait for an acknowledgement.",
    reason: "The memory of a connection is bounded, and its messages stay in order.",
    covers: outcomes({
      "more than 64 messages in flight": [
        "65 × puback, 65 × s gets m q1",
        "65 × puback, 64 × s gets m q1 | 65 × puback, 20 × s gets m q1",
      ],
      "QoS 0 behind a full window": ["s gets o q0", ""],
    }),
    diverges: true,
  },
  {
    area: "Client's limits",
    inQuire:
      "Receive Maximum and Maximum Packet Size hold exactly. Mosquitto exceeds the former when it resends, and the " +
      "latter by a few bytes. There, a message that is too large keeps its place in the window for good.",
    reason: STANDARD,
    covers: outcomes({
      "a smaller window after a reconnect": ["connack, s gets m q1 dup, s gets n q1 dup", "connack, s gets m q1 dup"],
      "one byte too many for a subscriber": ["s gets m q0", ""],
      "a skipped message and the window": ["puback", "puback, s gets n q1"],
    }),
    diverges: true,
  },
  {
    area: "QoS 2",
    inQuire:
      "A message is delivered once it is stored, and Mosquitto waits for PUBREL. A PUBLISH with the same packet id " +
      "before PUBREL is a repetition. If its content differs, Mosquitto delivers it instead of the first.",
    reason: "The standard allows both moments, and forbids a client to reuse the id.",
    covers: outcomes({
      "another message with an unreleased id": ["pubcomp, 2 × pubrec, s gets n q0", "pubcomp, 2 × pubrec, s gets m q0"],
    }),
    diverges: true,
  },
  {
    area: "Message expiry",
    inQuire:
      "An interval of 0 lasts one second; Mosquitto takes it for none. A message that was sent, or about to be sent, " +
      "on a lost connection has DUP on the next one, and no longer expires.",
    reason: "The standard has no special meaning for 0, and lets no message expire whose delivery has begun.",
    covers: outcomes({ "the expiry interval 0": ["suback, s gets m q0 retained", "suback"] }),
    diverges: true,
  },
  {
    area: "Aliases",
    inQuire: "A subscriber that announces a Topic Alias Maximum gets aliases.",
    reason: "They save bytes.",
    covers: ({ field, original, quire }) =>
      field === "messages.properties.topicAlias" && original === undefined && Number(quire) >= 1 && Number(quire) <= 64,
  },
];

/** It is apart, because only a profile with rules may meet it. */
export const SKIPPED_MESSAGE_ROW: Row = {
  area: "QoS 2",
  inQuire:
    "If a message was about to be sent on a lost connection, and the next one must not get it, for example because " +
    "of a rule, the client may get its PUBREL.",
  reason: "Another broker cannot know whether the client holds the packet id.",
  covers: ({ field, original, quire }) =>
    field === "releases" &&
    Array.isArray(quire) &&
    isDeepStrictEqual(
      original,
      quire.filter((release: string) => !release.endsWith(" unknown")),
    ),
};

const ANSWERS: readonly Row[] = [
  {
    area: "Default limits",
    inQuire:
      "A client may have 1,024 unacknowledged messages instead of 20, and 64 aliases instead of 10. Beyond the " +
      "former, MQTT 5 clients are closed with 0x93; Mosquitto drops the message, and tells only them.",
    reason: "A commit takes longer than a write to memory, so more messages must be on their way.",
    covers: (mismatch) =>
      isAnnouncedLimit(mismatch) ||
      outcomes({
        "the alias 64": ["disconnect 0x94, end", STORED],
        "21 unreleased messages": ["20 × pubrec, pubrec 0x97", "21 × pubrec | disconnect 0x93, end, 20 × pubrec"],
      })(mismatch),
  },
  {
    area: "Sizes",
    inQuire:
      "The [limits](docs/reference/mqtt.md#limits) are lower: 2 MiB for a packet, 64 KiB for a whole will, 4 KiB " +
      "and 64 levels for an MQTT topic or filter, and 512 bytes for a client id. A packet above the announced size " +
      "closes the connection only if it exceeds `mqtt.packetBytesMax`.",
    reason: "Every replica keeps them, some in memory.",
    covers: outcomes({
      "a client id above the limit": ["connack", "connack 0x2, end | connack 0x85, end"],
      "a will above the limit": ["connack", "connack 0x5, end | connack 0x95, end"],
      "a name above the limit": [STORED, "end | puback 0x90"],
      "a filter above the limit": ["suback 0x1", "suback 0x80 | suback 0x8f"],
      "a packet above the limit": [
        "puback, witness gets large q1 | pubcomp, pubrec, witness gets large q2",
        "disconnect 0x95, end",
      ],
    }),
  },
  {
    area: "No subscribers",
    inQuire: "PUBACK never has the code 0x10, No Matching Subscribers.",
    reason: "The message is stored in a topic, which other clients can read.",
    covers: (mismatch) => isChange(mismatch, "packets.reasonCode", 0x10, 0),
  },
  {
    area: "Reason codes",
    inQuire:
      "An MQTT 5 client always learns why it is refused, with a Reason String and sometimes another code. An unknown " +
      "packet id gets 0x92, and an unknown subscription 0x11.",
    reason: "The standard names these codes. Mosquitto often only closes the socket.",
    covers: (mismatch) => {
      const { step, answers } = mismatch;
      const isRefusedByBoth =
        step.kind === "try" &&
        step.version === 5 &&
        CLOSED.split(" | ").includes(inWords(answers.original)) &&
        /^(connack|disconnect) 0x(81|82|90|94|95), end$/.test(inWords(answers.quire));
      return (
        isRefusedByBoth ||
        isChange(mismatch, "packets.properties.reasonString", undefined, "a text") ||
        outcomes({
          "an unknown PUBREC": ["pubrel", "pubrel 0x92"],
          "an unknown PUBREL": ["pubcomp", "pubcomp 0x92"],
          "an unknown subscription below $": ["unsuback", "unsuback 0x11"],
        })(mismatch)
      );
    },
  },
  {
    area: "Stricter",
    inQuire:
      "These close the connection: a Subscription Identifier in PUBLISH, Authentication Data without a method, a " +
      "broker's code in DISCONNECT, a share whose group is empty or has a wildcard, and SUBSCRIBE or UNSUBSCRIBE " +
      "without a filter in MQTT 3.1.",
    reason: "They violate the standard.",
    covers: outcomes({
      "a Subscription Identifier in PUBLISH": [STORED, "disconnect 0x82, end"],
      "Authentication Data without a method": ["connack", "connack 0x82, end"],
      "a share with an invalid group": ["suback 0x1", "end | disconnect 0x81, end"],
      "SUBSCRIBE without a filter": ["suback", "end"],
      "UNSUBSCRIBE without a filter": ["unsuback", "end"],
    }),
  },
  {
    area: "More lenient",
    inQuire:
      "MQTT 3.1 may have an empty client id and unused flags. `$share` is an ordinary filter, and `$SYS`, " +
      "`$SYSTEM/a` and `$shared/a` are ordinary MQTT topics.",
    reason: "They do no harm.",
    covers: outcomes({
      "no client id": ["connack 0x2, end", "connack"],
      "DUP with QoS 0": ["end", ""],
      "SUBSCRIBE with wrong flags": ["end", "suback"],
      "a filter that begins like a share": [CLOSED, "suback 0x1"],
      "a name that begins like a reserved one": ["puback 0x87", "puback"],
    }),
  },
  {
    area: "Control characters",
    inQuire:
      "A client id or filter may have control characters and noncharacters. An MQTT topic with one gets 0x90, and a " +
      "property with one is stored but not delivered. Mosquitto closes the connection.",
    reason: "Other protocols can write them too, and many subscribers disconnect at them.",
    covers: outcomes({
      "a control character in a client id": ["end", "connack"],
      "a control character in a filter": [CLOSED, "suback 0x1"],
      "a control character in a name": [CLOSED, "puback 0x90"],
      "a control character in a property": [CLOSED, STORED],
    }),
  },
  {
    area: "Denials",
    inQuire:
      "A message or will below `$SYS` or `$share` gets 0x90. Such a message, or a denied one, closes a connection of " +
      "MQTT 3.1.1, unless [`mqtt.deniedPublish`](docs/reference/mqtt.md#denied-messages) drops it as Mosquitto does.",
    reason: "An acknowledged message is stored.",
    covers: outcomes({
      "a reserved name": ["puback | puback 0x87", "end | puback 0x90"],
      "a will below $SYS": ["connack", "connack 0x5, end | connack 0x90, end"],
    }),
  },
  {
    area: "Rules",
    inQuire:
      "A subscription that matches no allowed MQTT topic gets 0x80, and a shared one also needs a rule for its " +
      "group. Mosquitto grants every subscription. [Imports](docs/reference/mqtt.md#imports) has the differences of " +
      "the rules.",
    reason: "A silent denial is hard to find.",
    covers: outcomes({ "a subscription without a rule": ["suback 0x1", "suback 0x80"] }),
  },
  {
    area: "`$SYS`",
    inQuire:
      "There are [fewer statistics](docs/reference/mqtt.md#statistics-below-sys), all with QoS 0. Nothing answers a " +
      "message below `$CONTROL`. The log names a subscription or message that waits in vain.",
    reason: "Prometheus has the metrics, and `quire` manages users and rules.",
    covers: ({ step, field, original, quire, answers }) =>
      step.kind === "read statistic" &&
      ((field === "messages.qos" && original === 1 && quire === 0) ||
        (/^messages\.(tag|bytes|checksum)$/.test(field) &&
          inWords(answers.quire) === "monitor gets quire version 0.0.0 q0 retained")),
  },
];

export const MOSQUITTO_ROWS: readonly Row[] = [...SESSIONS, ...DELIVERIES, SKIPPED_MESSAGE_ROW, ...ANSWERS];
