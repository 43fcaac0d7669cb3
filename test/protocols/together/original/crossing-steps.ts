import type { AmqpPublish, CrossingStep, Field } from "../../../mqtt-clients/original/crossing-step.ts";
import { type Drawing, ROOT } from "../../../mqtt-clients/original/drawing.ts";
import { type Connect, type Content, MATCH } from "../../../mqtt-clients/original/step.ts";

const KEY = ROOT.replace("/", ".");
const PLAIN_LEVELS = ["", "/a", "/a/b", "/a/", "//b", "/é 😀", "/v1.2/a"];
const FILTERS = [
  ...[...PLAIN_LEVELS, "/#", "/#", "/+", "/+/#", "/a/#", "/+/b", "/+/+", "/v1.2/#", "/a.b", "/*"].map(
    (rest) => ROOT + rest,
  ),
  `+/${MATCH}/#`,
];
const BINDING_KEYS = [...FILTERS.map((filter) => filter.replaceAll("/", ".").replaceAll("+", "*")), `${KEY}.#.b`];

const text = (value: string | Buffer): Field => ({ type: "S", value: Buffer.from(value) });

const TEXTS = ["", "a", "é€😀", "two\nlines", "a\0b", Buffer.of(0xff)].map(text);
/** RabbitMQ closes a subscriber at a decimal number, and if one of its own two headers is no string. */
const FIELDS: readonly Field[] = [
  ...TEXTS,
  ...["b", "s", "I"].map((type) => ({ type, value: -7 })),
  ...["B", "u", "i"].map((type) => ({ type, value: 200 })),
  ...["f", "d"].map((type) => ({ type, value: 1.5 })),
  ...[5n, 2n ** 63n - 1n].map((value) => ({ type: "l", value })),
  { type: "T", value: 1_700_000_000n },
  { type: "t", value: true },
  { type: "V" },
  { type: "x", value: Buffer.from("bytes") },
  { type: "A", value: [text("a")] },
  { type: "F", value: [["a", text("a")]] },
];

/** Devices and queues, and messages in both directions. */
export function* crossingSteps(drawing: Drawing): Generator<CrossingStep, void> {
  const { dice } = drawing;
  const devices: Extract<CrossingStep, { kind: "device" }>[] = [];
  const some = (items: readonly string[]): string[] => [...new Set([1, 2].map(() => dice.pick(items) ?? ""))];
  for (let at = 0; at < 30; at++) {
    const role = `r${at}`;
    const kind =
      at < 5 ? (at < 3 ? "device" : "queue") : dice.of("AMQP", "AMQP", "AMQP", "MQTT", "MQTT", "MQTT", "other");
    const device = dice.pick(devices);
    if (kind === "device") {
      const qos = dice.of(0, 1, 1);
      const version = drawing.version();
      const connect = dice.oneIn(2) ? drawing.resume(role, version) : drawing.connect(role, version);
      devices.push({ kind, connect, filters: some(FILTERS), qos });
      yield* devices.slice(-1);
    } else if (kind === "queue")
      yield { kind, role, broker: drawing.broker(), keys: some(BINDING_KEYS), isDurable: dice.oneIn(6) };
    else if (kind === "AMQP") yield amqpPublish(drawing);
    else if (kind === "MQTT") yield mqttPublish(drawing, role);
    else if (device?.qos === 1 && device.connect.options?.clean === false && dice.oneIn(2))
      yield { kind: "absence", role: device.connect.role, publish: amqpPublish(drawing) };
    else if (device !== undefined && dice.oneIn(3))
      yield { kind: "unsubscribe", role: device.connect.role, filter: device.filters[0] ?? "" };
    else {
      const connect = drawing.connect(role, drawing.version());
      yield { kind: "will", connect: { ...connect, will: { ...contentOf(drawing, connect), tag: `w${at}.` } } };
    }
  }
}

/** RabbitMQ has no QoS 2. */
function contentOf(drawing: Drawing, { version }: Connect): Content {
  const { dice } = drawing;
  const root = dice.oneIn(12) ? `$${ROOT}` : ROOT;
  const rest = dice.oneIn(8)
    ? dice.of("/*", "/".padEnd(dice.of(254, 255) - root.length, "n"))
    : dice.pick(PLAIN_LEVELS);
  const properties = drawing.properties(version);
  const userProperties = {
    ...properties.userProperties,
    [dice.of("CC", "x-reply-to-topic", "x-correlation-id", "n".repeat(dice.around(255)))]: "v",
  };
  const rare = dice.of(
    { userProperties },
    { contentType: "t".repeat(dice.around(255)) },
    { correlationData: Buffer.alloc(dice.around(255), "c") },
  );
  return {
    name: `${root}${rest}`,
    qos: dice.of(0, 1),
    retain: dice.oneIn(8),
    properties: version === 5 && dice.oneIn(4) ? { ...properties, ...rare } : properties,
  };
}

function mqttPublish(drawing: Drawing, role: string): CrossingStep {
  const connect = drawing.connect(role, drawing.version());
  const payloads = Array.from({ length: drawing.dice.of(1, 1, 3) }, () => drawing.payload());
  return {
    kind: "MQTT publish",
    connect,
    publish: { kind: "publish", role, ...contentOf(drawing, connect), payloads },
  };
}

function amqpPublish(drawing: Drawing): AmqpPublish {
  const { dice } = drawing;
  const root = dice.oneIn(15) ? `$${KEY}` : KEY;
  const odd = dice.of(".a/b", ".*", ".#", ".+", ".a\n", ".".padEnd(255 - root.length, "n"));
  const rest = dice.oneIn(6) ? odd : dice.pick(PLAIN_LEVELS)?.replaceAll("/", ".");
  const names = dice.some(5, ["a", "b", "", "é", "mqtt-qos", "quire-a", "x-a"]);
  const headers: [string, Field][] = names.map((name) => [name, dice.pick(FIELDS) as Field]);
  if (dice.oneIn(5)) headers.push(["x-correlation-id", dice.pick(TEXTS) as Field]);
  if (dice.oneIn(5)) headers.push(["x-reply-to-topic", text(dice.of("r.a", "r/a", "r.#", "é", ""))]);
  if (dice.oneIn(15)) headers.push([dice.of("CC", "BCC"), { type: "A", value: `${KEY}.a` }]);
  const { tag, ...size } = drawing.payload();
  return {
    kind: "AMQP publish",
    broker: drawing.broker(),
    key: `${root}${rest}`,
    tag: `a${tag}`,
    ...size,
    mandatory: dice.oneIn(4),
    properties: {
      ...(!dice.oneIn(4) && { deliveryMode: dice.of(1, 2, 2) }),
      ...(dice.oneIn(3) && { contentType: dice.of("", "text/plain", "é") }),
      ...(dice.oneIn(3) && { correlationId: dice.of("", "c", "é".repeat(127)) }),
      ...(dice.oneIn(4) && { expiration: dice.of("3600000", "3600500", "315360000000") }),
      ...(dice.oneIn(4) && { replyTo: "r", messageId: "i", type: "t", appId: "a", contentEncoding: "e", priority: 3 }),
      ...(headers.length > 0 && { headers }),
    },
  };
}
