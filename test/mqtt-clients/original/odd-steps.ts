/** Packets that break a rule, or come close to a limit. Each has a connection of its own. */
import { mqttLimits } from "../../../src/protocols/mqtt/model/mqtt-limits.ts";
import { type Drawing, ROOT, type Steps, WILLS } from "./drawing.ts";
import { type Bytes, MATCH, type Step, type Version } from "./step.ts";

type Cases = Readonly<Record<string, Bytes>>;

const NAME = `${ROOT}/odd`;
/** The witness does not see this name. */
const UNHEARD = `q/x/${MATCH}`;
const ID = [0, 1];
const STATISTICS = [
  "version",
  "uptime",
  "messages/received",
  "messages/sent",
  "bytes/received",
  "bytes/sent",
  "publish/messages/received",
  "publish/messages/sent",
  "publish/messages/dropped",
  "clients/connected",
  "clients/active",
  "clients/disconnected",
  "clients/inactive",
  "clients/total",
  "subscriptions/count",
  "retained messages/count",
];

const withBytes = (bytes: number): string => `${NAME}/`.padEnd(bytes, "n");
const withLevels = (levels: number): string => `${NAME}${"/l".repeat(levels - 3)}`;

function firstPackets({ dice }: Drawing, version: Version): Cases {
  const properties = (...bytes: Bytes): Bytes => (version === 5 ? [bytes] : []);
  const protocol = [version === 3 ? "MQIsdp" : "MQTT", version];
  const id = `${MATCH}${dice.below(1e9)}`;
  const connect = (flags: number, ...payload: Bytes): Bytes => [
    0x10,
    [...protocol, flags, 0, 60, ...properties(), ...payload],
  ];
  const withProperties = (...bytes: Bytes): Bytes => [0x10, [...protocol, 2, 0, 60, bytes, id]];
  const withWill = (name: string, flags = 0x06): Bytes => connect(flags, id, ...properties(), name, "");
  const { clientIdBytes, willBytes } = mqttLimits;
  return {
    "no client id": connect(2, ""),
    "no client id for a persistent session": connect(0, ""),
    "a client id at the limit": connect(2, id.padEnd(clientIdBytes - dice.below(2), "i")),
    "a client id above the limit": connect(2, id.padEnd(clientIdBytes + 1, "i")),
    "an odd client id": connect(2, `${id}${dice.of("/+#", " ", "é😀", "$", "%c")}`),
    "a control character in a client id": connect(2, `${id}\n`),
    "NUL in a client id": connect(2, `${id}\0`),
    "an unknown level": [0x10, [dice.of("MQTT", "MQIsdp"), dice.of(2, 6), 2, 0, 60, id]],
    "an unknown protocol": [0x10, ["MQTX", version, 2, 0, 60, id]],
    "the reserved flag of CONNECT": connect(3, id),
    "the flags of a will without one": connect(dice.of(0x0a, 0x22), id),
    "a will with QoS 3": withWill(`${WILLS}/odd`, 0x1e),
    "an invalid name of a will": withWill(dice.of("", "a/#", "+")),
    "a will below $SYS": withWill("$SYS/will"),
    "a will near the limit": connect(0x06, id, ...properties(), UNHEARD, "w".repeat(willBytes - 200)),
    "a will above the limit": connect(0x06, id, ...properties(), UNHEARD, "w".repeat(willBytes - 1)),
    "a password without a user": connect(0x42, id, "secret"),
    "a user with a password": connect(0xc2, id, dice.of("", "user"), dice.of("", "secret")),
    "a missing user": connect(0x82, id),
    "bytes behind CONNECT": connect(2, id, 0),
    "no CONNECT": [0xc0, []],
    "a long keep-alive": [0x10, [...protocol, 2, ...dice.of([0, 0], [255, 255]), ...properties(), id]],
    ...(version === 5 && {
      "a limit of 0 in CONNECT": withProperties(...dice.of([0x21, 0, 0], [0x27, 0, 0, 0, 0])),
      "a repeated property of CONNECT": withProperties(0x21, 0, 5, 0x21, 0, 5),
      "a foreign property in CONNECT": withProperties(0x23, 0, 1),
      "a flag of 2 in CONNECT": withProperties(dice.of(0x17, 0x19), 2),
      "an Authentication Method": withProperties(0x15, "SCRAM-SHA-1"),
      "Authentication Data without a method": withProperties(0x16, "data"),
      "no room for CONNACK": withProperties(0x27, 0, 0, 0, 6),
    }),
  };
}

function laterPackets({ dice }: Drawing, version: Version): Cases {
  const properties = (...bytes: Bytes): Bytes => (version === 5 ? [bytes] : []);
  const publish = (name: string, ...bytes: Bytes): Bytes => [0x32, [name, ...ID, ...properties(...bytes), 0x6d]];
  const subscribe = (filter: string, options = 1): Bytes => [0x82, [...ID, ...properties(), filter, options]];
  const unsubscribe = (filter: string): Bytes => [0xa2, [...ID, ...properties(), filter]];
  const { nameBytes, nameLevels } = mqttLimits;
  const atLimit = dice.of(withBytes(nameBytes - dice.below(2)), withLevels(nameLevels - dice.below(2)));
  const aboveLimit = dice.of(withBytes(nameBytes + 1), withLevels(nameLevels + 1));
  const invalidFilter = dice.of("", "a/#/b", "a#", "a/+b", "+a", "##");
  const control = dice.of("\u0001", "\n", "\u007f", "\u009f", "\ufdd0", "\uffff");
  // No message matches these filters, because a delivery would race with the end of the step.
  const quiet = (filter: string): string => filter.replace("x/", "q/");
  return {
    "a name at the limit": publish(atLimit),
    "a name above the limit": publish(aboveLimit),
    "an odd name": publish(`${NAME}${dice.of("//", "/ ", "/\ufeff", "/$SYS", "/\u00a0", "/\ufffd", "/*", "/%2F")}`),
    "an empty name": publish(""),
    "a wildcard in a name": publish(`${NAME}/${dice.of("+", "#", "a+")}`),
    "a control character in a name": publish(`${NAME}${control}`),
    "NUL in a name": publish(`${NAME}\0`),
    "a name that is not UTF-8": [0x32, [0, 3, ...dice.of([0x61, 0xc0, 0x80], [0xed, 0xa0, 0x80]), ...ID, 0, 0x6d]],
    "a reserved name": publish(dice.of("$SYS/broker/uptime", "$SYS/a", "$share/g/a")),
    "a name that begins like a reserved one": publish(dice.of("$SYS", "$SYSTEM/a", "$share", "$shared/a")),
    "the state of a bridge": publish(`$SYS/broker/connection/${MATCH}/state`),
    "a name below $CONTROL": publish(`$CONTROL/${MATCH}`),
    "QoS 3": [0x36, [NAME, ...ID, ...properties()]],
    "DUP with QoS 0": [0x38, [UNHEARD, ...properties()]],
    "DUP on a first PUBLISH": [0x3a, [NAME, ...ID, ...properties(), 0x6d]],
    "PUBLISH with the packet id 0": [0x32, [NAME, 0, 0, ...properties()]],
    "21 unreleased messages": Array.from(
      { length: 21 },
      (_, at): Bytes => [0x34, [UNHEARD, 0, at + 1, ...properties()]],
    ).flat(),
    "a filter at the limit": subscribe(quiet(atLimit)),
    "a filter above the limit": subscribe(quiet(aboveLimit)),
    "an invalid filter": dice.of(subscribe, unsubscribe)(invalidFilter),
    "a control character in a filter": subscribe(`q/${MATCH}${control}`),
    "a share without a filter": subscribe(dice.of("$share/g", "$share/g/", "$share/")),
    "a share with an invalid group": subscribe(`$share/${dice.of("", "+")}/q/${MATCH}`),
    "a filter that begins like a share": subscribe(dice.of("$share", "$shared/g/a")),
    "a subscription with QoS 3": subscribe(quiet(NAME), 3),
    "reserved options": subscribe(quiet(NAME), dice.of(0x41, 0x81)),
    "SUBSCRIBE without a filter": [0x82, [...ID, ...properties()]],
    "UNSUBSCRIBE without a filter": [0xa2, [...ID, ...properties()]],
    "SUBSCRIBE with the packet id 0": [0x82, [0, 0, ...properties(), quiet(NAME), 0]],
    "SUBSCRIBE with wrong flags": [dice.of(0x80, 0x8a), [...ID, ...properties(), quiet(NAME), 0]],
    "an unknown subscription": unsubscribe(quiet(NAME)),
    "an unknown subscription below $": unsubscribe(`$q${MATCH}/a`),
    "an unknown PUBACK or PUBCOMP": [dice.of(0x40, 0x70), ID],
    "an unknown PUBREC": [0x50, ID],
    "an unknown PUBREL": [0x62, ID],
    "a ping": [0xc0, []],
    "bytes behind PINGREQ": [0xc0, [0]],
    "a second CONNECT": [0x10, ["MQTT", 4, 2, 0, 60, `${MATCH}again`]],
    "a packet of a broker": dice.of([0x20, [0, 0]], [0x90, [...ID, 0]], [0xb0, ID]),
    "the packet type 0": [0, []],
    AUTH: [0xf0, []],
    "a length of five bytes": [0x30, 0x80, 0x80, 0x80, 0x80, 1],
    ...(version === 5 && {
      "the alias 0": publish(NAME, 0x23, 0, 0),
      "the alias 64": publish(NAME, 0x23, 0, 64),
      "the alias 65": publish(NAME, 0x23, 0, 65),
      "an unknown alias": publish("", 0x23, 0, 1),
      "a repeated property": publish(NAME, 0x03, "a", 0x03, "a"),
      "a foreign property": publish(NAME, 0x21, 0, 1),
      "an unknown property": publish(NAME, 0x7f, 0),
      "a Payload Format Indicator of 2": publish(NAME, 0x01, 2),
      "a payload that is not the UTF-8 it claims": [0x32, [NAME, ...ID, [0x01, 1], 0x6d, 0, 0xff]],
      "an invalid Response Topic": publish(NAME, 0x08, dice.of("", "a/#")),
      "a control character in a property": publish(NAME, ...dice.of([0x03, control], [0x26, "a", control])),
      "a Subscription Identifier in PUBLISH": publish(NAME, 0x0b, 1),
      "the Subscription Identifier 0": [0x82, [...ID, [0x0b, 0], quiet(NAME), 0]],
      "Retain Handling 3": subscribe(quiet(NAME), 0x30),
      "No Local in a share": subscribe(`$share/g/${quiet(NAME)}`, 0x04),
      "an invalid code in PUBACK": [0x40, [...ID, 0x01]],
      "a broker's code in DISCONNECT": [0xe0, [0x8e]],
      "a late Session Expiry Interval": [0xe0, [0, [0x11, 0, 0, 0, 9]]],
    }),
  };
}

export function* oddSteps(drawing: Drawing): Steps {
  const { dice } = drawing;
  for (let left = 25; left > 0; left--) {
    const version = drawing.version();
    const areFirst = dice.oneIn(3);
    const cases = (areFirst ? firstPackets : laterPackets)(drawing, version);
    const [about, bytes] = dice.pick(Object.entries(cases)) as [string, Bytes];
    yield { kind: "try", about, broker: drawing.broker(), version, bytes, ...(areFirst && { areFirst }) };
  }
  const name = `$SYS/broker/${dice.pick(STATISTICS)}`;
  yield { kind: "read statistic", broker: drawing.broker(), version: drawing.version(), name };
  if (dice.oneIn(3)) yield* largePacket(drawing);
}

function* largePacket(drawing: Drawing): Generator<Step> {
  const { dice, profile } = drawing;
  // The fixed header, the name, the packet id and the length of the properties.
  const fitting = profile.packetBytesMax - (4 + 2 + NAME.length + 2 + 1);
  const excess = dice.of(-1, 0, 0, 1);
  const payloads = [{ tag: "large", bytes: fitting + excess }];
  yield drawing.connect("large", 5);
  const about = excess > 0 ? "a packet above the limit" : "a packet at the limit";
  yield { kind: "publish", about, role: "large", name: NAME, qos: dice.of(1, 2), payloads, isLast: true };
}
