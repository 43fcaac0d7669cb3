/**
 * The cases that other steps avoid, because the brokers' states differ afterwards. A scene ends its sequence. It has
 * roles and names of its own, and a row of differences.ts states the outcome of its last step on both brokers.
 */
import { type Drawing, LONG_SECONDS, type Steps, subscribe, WILLS } from "./drawing.ts";
import { type Connect, MATCH, type Publish, type Step } from "./step.ts";
import { LAPSE } from "./themed-steps.ts";

/** The witness does not see this name. */
const NAME = `scene/x/${MATCH}`;
const SHARE = `$share/g/${NAME}`;
const LEAVE = { kind: "disconnect", role: "s" } as const;

const send = (qos: Publish["qos"], tags: string, more: Partial<Publish> = {}): Step => ({
  kind: "publish",
  role: "p",
  name: NAME,
  qos,
  payloads: tags.split(" ").map((tag) => ({ tag })),
  ...more,
});

const will = (willDelayInterval?: number): Partial<Connect> => ({
  will: { name: `${WILLS}/s`, tag: "will", qos: 0, properties: willDelayInterval ? { willDelayInterval } : {} },
});

const slow = (receiveMaximum: number): Partial<Connect> => ({
  holds: "publish",
  options: { properties: { receiveMaximum } },
});

/** `p` publishes with MQTT 5, and `s` subscribes. */
const SCENES: Readonly<Record<string, (drawing: Drawing) => readonly Step[]>> = {
  "overlaps without identifiers": (drawing) => [
    drawing.connect("s", 5),
    subscribe("s", NAME, 0),
    subscribe("s", `${NAME}/#`, 1),
    send(1, "m"),
  ],
  "overlaps in MQTT 3.1.1": (drawing) => [
    drawing.connect("s", 4),
    subscribe("s", NAME, 0),
    subscribe("s", `${NAME}/#`, 1),
    send(1, "m"),
  ],
  "a share beside a subscription in MQTT 3.1.1": (drawing) => [
    drawing.connect("s", 4),
    subscribe("s", NAME, 1),
    subscribe("s", SHARE, 1),
    send(1, "m"),
  ],
  "a filter twice in a packet": (drawing) => [
    send(1, "m", { retain: true }),
    drawing.connect("s", 5),
    { kind: "subscribe", role: "s", subscriptions: [0, 0].map(() => ({ topic: NAME, qos: 0 })) },
  ],
  "replaced options": (drawing) => [
    drawing.connect("s", 5),
    subscribe("s", NAME, 0),
    subscribe("s", NAME, 0, { rap: true }),
    send(0, "m", { retain: true }),
  ],
  "No Local and a retained message": () => [send(1, "m", { retain: true }), subscribe("p", NAME, 0, { nl: true })],
  "QoS 0 behind a full window": (drawing) => [
    drawing.connect("s", 5, slow(1)),
    subscribe("s", NAME, 1),
    send(1, "m n"),
    send(0, "o"),
  ],
  "a smaller window after a reconnect": (drawing) => [
    drawing.resume("s", 5, slow(2)),
    subscribe("s", NAME, 1),
    send(1, "m n"),
    LEAVE,
    drawing.resume("s", 5, slow(1)),
  ],
  "a backlog at UNSUBSCRIBE": (drawing) => [
    drawing.resume("s", 5, slow(1)),
    subscribe("s", NAME, 1),
    send(1, "m n"),
    { kind: "unsubscribe", role: "s", filters: [NAME] },
    { kind: "acknowledge", role: "s" },
  ],
  "one byte too many for a subscriber": (drawing) => [
    drawing.connect("s", 5, { options: { properties: { maximumPacketSize: 100 } } }),
    subscribe("s", NAME, 0),
    send(0, "", { payloads: [{ tag: "m", bytes: 101 - (2 + 2 + NAME.length + 1) }] }),
  ],
  "a skipped message and the window": (drawing) => [
    drawing.connect("s", 5, { options: { properties: { maximumPacketSize: 100, receiveMaximum: 1 } } }),
    subscribe("s", NAME, 1),
    send(1, "", { payloads: [{ tag: "m", bytes: 200 }] }),
    send(1, "n"),
  ],
  "another message with an unreleased id": (drawing) => [
    drawing.connect("s", 5),
    subscribe("s", NAME, 0),
    send(2, "m", { repeat: { payload: { tag: "n" } } }),
  ],
  "more than 64 messages in flight": (drawing) => [
    drawing.connect("s", 5, slow(100)),
    subscribe("s", NAME, 1),
    send(1, Array(65).fill("m").join(" ")),
  ],
  "an offline member": (drawing) => [
    drawing.resume("s", 5),
    subscribe("s", SHARE, 1),
    LEAVE,
    drawing.connect("t", 5),
    subscribe("t", SHARE, 1),
    send(1, "m n"),
  ],
  "an offline group with QoS 0": (drawing) => [
    drawing.resume("s", 5),
    subscribe("s", SHARE, 0),
    LEAVE,
    send(1, "m"),
    drawing.resume("s", 5),
  ],
  "an unacknowledged shared message": (drawing) => [
    drawing.resume("s", 5, { holds: "publish" }),
    subscribe("s", SHARE, 1),
    send(1, "m"),
    LEAVE,
    drawing.resume("s", 5),
  ],
  "a takeover that resumes the session": (drawing) => [drawing.resume("s", 4, will()), drawing.resume("s", 4)],
  "a delayed will and a clean start": (drawing) => [
    drawing.resume("s", 5, will(LONG_SECONDS)),
    LEAVE,
    drawing.connect("s", 5),
  ],
  "a delayed will without a session": (drawing) => [drawing.connect("s", 5, will(LONG_SECONDS)), LEAVE],
  "DISCONNECT with an error": (drawing) => [
    drawing.connect("s", 5, will()),
    { ...LEAVE, packet: { reasonCode: 0x80 } },
  ],
  "the expiry interval 0": (drawing) => [
    send(1, "m", { retain: true, properties: { messageExpiryInterval: 0 } }),
    LAPSE,
    drawing.connect("s", 5),
    subscribe("s", NAME, 0),
  ],
};

export function* sceneSteps(drawing: Drawing): Steps {
  const [about, scene] = drawing.dice.pick(Object.entries(SCENES)) as [string, (typeof SCENES)[string]];
  const steps = [drawing.connect("p", 5), ...scene(drawing)];
  yield* steps.map((step, at) => (at === steps.length - 1 ? { ...step, about, isLast: true } : step));
}
