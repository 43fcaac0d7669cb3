import type { Qos } from "../../../src/protocols/mqtt/model/message.ts";
import type { Dice } from "../../support/finder/dice.ts";
import type { Profile } from "./profiles.ts";
import { type Connect, type Content, MATCH, type Payload, type Publish, type Step, type Version } from "./step.ts";

export type Steps = Generator<Step, void>;

/** The root of most MQTT topics. The witness sees all that have the match as their second level, but for `$`. */
export const ROOT = `x/${MATCH}`;
export const WILLS = `will/x/${MATCH}`;
export const UNSEEN = `$x/${MATCH}`;

/** Longer than any sequence. */
export const LONG_SECONDS = 3_600;

const TEXTS = ["", "a", "text/plain", "é€😀", " ", '"\\', "x".repeat(130)];
const PROPERTY_NAMES = ["a", "b", "", "é", "mqtt-qos", "amqp-expiration", "quire-key", "traceparent", "A"];
/** Around the steps of a packet's length, and around the sizes at which Quire's buffers change. */
const PAYLOAD_BYTES = [100, 16_360, 16 * 1_024, 32 * 1_024, 64 * 1_024, 128 * 1_024];

/** The random values of one sequence. */
export class Drawing {
  readonly dice: Dice;
  readonly profile: Profile;
  /** Returns the number of packets that a role of the original's side has not answered. */
  readonly heldBy: (role: string) => number;
  #tags = 0;

  constructor(dice: Dice, profile: Profile, heldBy: (role: string) => number) {
    this.dice = dice;
    this.profile = profile;
    this.heldBy = heldBy;
  }

  version(): Version {
    return this.dice.of(3, 4, 4, 5, 5, 5, 5);
  }

  broker(): number {
    return this.dice.of(1, 2, 3);
  }

  qos(): Qos {
    return this.dice.of(0, 1, 2);
  }

  payload(): Payload {
    const { dice } = this;
    const tag = `m${String(++this.#tags).padStart(3, "0")}`;
    return dice.oneIn(12) ? { tag, bytes: (dice.pick(PAYLOAD_BYTES) ?? 0) + dice.below(41) - 20 } : { tag };
  }

  /** The properties of a message or a will. */
  properties(version: Version): NonNullable<Content["properties"]> {
    const { dice } = this;
    if (version !== 5 || dice.oneIn(3)) return {};
    const text = (): string => dice.pick(TEXTS) ?? "";
    // A record has room for 100 headers.
    const names = dice.oneIn(15)
      ? Array.from({ length: 90 + dice.below(15) }, (_, at) => `p${at}`)
      : dice.some(4, PROPERTY_NAMES);
    const user = names.map((name) => [name, dice.oneIn(4) ? [text(), text()] : text()]);
    return {
      ...(dice.oneIn(3) && { payloadFormatIndicator: dice.oneIn(2) }),
      ...(dice.oneIn(3) && { messageExpiryInterval: dice.of(LONG_SECONDS, 2 ** 31, 2 ** 32 - 1) }),
      ...(dice.oneIn(3) && { contentType: text() }),
      ...(dice.oneIn(3) && { responseTopic: dice.of("r", "/", "$r/é", "a/b.c") }),
      ...(dice.oneIn(3) && { correlationData: Buffer.alloc(dice.of(0, 1, 16, 300), dice.of(0, 0x61, 0xff)) }),
      ...(user.length > 0 && { userProperties: Object.fromEntries(user) }),
    };
  }

  /** A connection whose session ends with it. */
  connect(role: string, version: Version, more: Partial<Connect> = {}): Connect {
    return { kind: "connect", role, broker: this.broker(), version, ...more };
  }

  /** A connection that begins or resumes a persistent session. */
  resume(role: string, version: Version, more: Partial<Connect> = {}): Connect {
    const properties = { sessionExpiryInterval: LONG_SECONDS, ...more.options?.properties };
    return this.connect(role, version, { ...more, options: { clean: false, ...(version === 5 && { properties }) } });
  }

  publish(role: string, name: string, qos: Qos, count = 1): Publish {
    return { kind: "publish", role, name, qos, payloads: Array.from({ length: count }, () => this.payload()) };
  }
}

export const subscribe = (role: string, topic: string, qos: Qos, more = {}): Step => ({
  kind: "subscribe",
  role,
  subscriptions: [{ topic, qos, ...more }],
});

/** The witness shows what a broker has accepted. A step with a will thus ends only when the will is published. */
export function* witnessSteps(drawing: Drawing): Steps {
  yield drawing.connect("witness", 5);
  const subscriptions = [`+/${MATCH}/#`, `${WILLS}/#`].map((topic) => ({ topic, qos: 2, rap: true }) as const);
  yield { kind: "subscribe", role: "witness", subscriptions };
}
