/** Three clients that do everything in any order. The cases in which the brokers differ are left to scenes.ts. */
import type { ISubscription } from "mqtt-packet";
import { overlap } from "../../../src/protocols/mqtt/model/names.ts";
import { type Drawing, LONG_SECONDS, ROOT, type Steps, UNSEEN, WILLS } from "./drawing.ts";
import { type Connect, MATCH, type Step } from "./step.ts";

const ROLES = ["a", "b", "c"];
const NAMES = [
  ...["", "/a", "/a/b", "/a/", "//b", "/É 😀.$"].map((rest) => `${ROOT}${rest}`),
  `/${MATCH}/a`,
  `${UNSEEN}/a`,
];
const FILTERS = [
  ...NAMES,
  ...["/#", "/+", "/+/#", "/a/#", "/+/b", "/+/+", "/a/+", "/A", "//#"].map((rest) => `${ROOT}${rest}`),
  ...["/#", "/a", "/+"].map((rest) => `+/${MATCH}${rest}`),
  `${UNSEEN}/#`,
];
/** One step adds at most 12 messages, so the smallest window of 20 never fills. */
const HELD_MAX = 7;
const SUBSCRIPTIONS_MAX = 4;

interface Client {
  readonly role: string;
  /** The last CONNECT. */
  connect: Connect | undefined;
  isOnline: boolean;
  isPersistent: boolean;
  isHolding: boolean;
  /** Whether the last connection has a will that is neither published nor discarded. */
  hasWill: boolean;
  hasRetained: boolean;
  readonly subscriptions: Map<string, ISubscription & { readonly identifier: number | undefined }>;
  readonly aliases: Set<number>;
}

export function* mixedSteps(drawing: Drawing): Steps {
  const { dice } = drawing;
  const clients = ROLES.map(
    (role): Client => ({
      role,
      connect: undefined,
      isOnline: false,
      isPersistent: false,
      isHolding: false,
      hasWill: false,
      hasRetained: false,
      subscriptions: new Map(),
      aliases: new Set(),
    }),
  );
  for (let left = 20 + dice.below(30); left > 0; left--) {
    for (const client of clients)
      if (client.isOnline && drawing.heldBy(client.role) > HELD_MAX) yield acknowledge(drawing, client);
    const client = dice.pick(clients) as Client;
    if (!client.isOnline) {
      if (client.connect === undefined || dice.oneIn(2)) yield connect(drawing, client);
      continue;
    }
    const draw = dice.weighted([
      [12, publish],
      [7, subscribe],
      [1, unsubscribe],
      [2, client.isHolding ? acknowledge : hold],
      [3, disconnect],
      [1, connect],
    ]);
    const step = draw(drawing, client);
    if (step !== undefined) yield step;
  }
  for (const client of clients) if (!client.isOnline) yield connect(drawing, client);
}

const hasDelayedWill = ({ hasWill, connect }: Client): boolean =>
  hasWill && connect?.will?.properties?.willDelayInterval !== undefined;

function connect(drawing: Drawing, client: Client): Step {
  const { dice } = drawing;
  const { role, connect: former } = client;
  // Mosquitto publishes a will at a takeover only if it has no delay and the session ends.
  const clean = client.hasWill ? !hasDelayedWill(client) : dice.oneIn(client.isPersistent ? 6 : 2);
  const resumes = !clean && client.isPersistent;
  if (!resumes) client.subscriptions.clear();
  // The versions differ in their rules for overlapping subscriptions.
  const staysTheSame = former !== undefined && client.subscriptions.size > 1;
  const version = staysTheSame ? former.version : drawing.version();
  const isBridge = resumes ? version !== 5 && former?.isBridge === true : version !== 5 && dice.oneIn(8);
  const expirySeconds = dice.of(0, LONG_SECONDS, LONG_SECONDS, 2 ** 32 - 1);
  client.isPersistent = version === 5 ? expirySeconds > 0 : !clean;
  const properties = {
    ...((expirySeconds > 0 || dice.oneIn(2)) && { sessionExpiryInterval: expirySeconds }),
    ...(dice.oneIn(4) && { receiveMaximum: dice.of(20, 65_535) }),
    ...(dice.oneIn(4) && { topicAliasMaximum: dice.of(0, 1, 3, 65_535) }),
    ...(dice.oneIn(6) && { maximumPacketSize: dice.of(1_000_000, 2 ** 32 - 1) }),
    ...(dice.oneIn(6) && { requestProblemInformation: dice.oneIn(2) }),
    ...(dice.oneIn(6) && { requestResponseInformation: dice.oneIn(2) }),
    ...(dice.oneIn(6) && { userProperties: { a: "b" } }),
  };
  const options = {
    clean,
    keepalive: version === 5 ? dice.of(0, 300, 600, 601, 65_535) : dice.of(300, 600),
    ...(dice.oneIn(5) && { username: dice.of("user", "é") }),
    ...(version === 5 && { properties }),
  };
  const will = dice.oneIn(3) && {
    name: `${WILLS}/${role}`,
    tag: drawing.payload().tag,
    qos: drawing.qos(),
    retain: dice.oneIn(2),
    properties: {
      ...drawing.properties(version),
      ...(version === 5 && client.isPersistent && dice.oneIn(3) && { willDelayInterval: LONG_SECONDS / 2 }),
    },
  };
  client.connect = drawing.connect(role, version, { options, ...(isBridge && { isBridge }), ...(will && { will }) });
  client.isOnline = true;
  client.isHolding = false;
  client.hasWill = will !== false;
  client.aliases.clear();
  return client.connect;
}

function disconnect({ dice }: Drawing, client: Client): Step {
  const { role } = client;
  const isVersion5 = client.connect?.version === 5;
  const how = dice.of("socket", "packet", isVersion5 ? "packet with will" : "socket");
  client.isOnline = false;
  client.hasWill = how !== "packet" && hasDelayedWill(client);
  if (how === "socket") return { kind: "disconnect", role };
  if (!isVersion5) return { kind: "disconnect", role, packet: {} };
  // Mosquitto keeps the session of a connection with a Will Delay Interval until that has passed.
  const mayChangeExpiry = client.isPersistent && client.connect?.will?.properties?.willDelayInterval === undefined;
  const sessionExpiryInterval = mayChangeExpiry && dice.oneIn(3) ? dice.of(0, LONG_SECONDS) : undefined;
  if (sessionExpiryInterval === 0) client.isPersistent = false;
  const properties = {
    ...(sessionExpiryInterval !== undefined && { sessionExpiryInterval }),
    ...(dice.oneIn(4) && { reasonString: "bye", userProperties: { a: "b" } }),
  };
  return { kind: "disconnect", role, packet: { reasonCode: how === "packet" ? 0 : 4, properties } };
}

function publish(drawing: Drawing, client: Client): Step {
  const { dice } = drawing;
  const version = client.connect?.version ?? 5;
  const step = drawing.publish(client.role, dice.pick(NAMES) ?? "", drawing.qos(), dice.of(1, 1, 1, 3));
  const retain = dice.oneIn(3);
  client.hasRetained ||= retain;
  if (dice.oneIn(10)) return { ...step, retain, payloads: [{ tag: "" }] };
  const properties = drawing.properties(version);
  if (step.qos === 2 && dice.oneIn(5)) return { ...step, retain, properties, repeat: {} };
  if (version !== 5 || !dice.oneIn(3)) return { ...step, retain, properties };
  const topicAlias = dice.of(1, 2, 10);
  const name = client.aliases.has(topicAlias) && !dice.oneIn(3) ? "" : step.name;
  client.aliases.add(topicAlias);
  return { ...step, name, retain, properties: { ...properties, topicAlias } };
}

function subscribe(drawing: Drawing, client: Client): Step | undefined {
  const { dice } = drawing;
  const { role, subscriptions: known } = client;
  const isVersion5 = client.connect?.version === 5;
  const isBridge = client.connect?.isBridge === true;
  const identifier = isVersion5 && !dice.oneIn(4) ? dice.of(1, 2, 127, 128, 16_384, 268_435_455) : undefined;
  const wills = ROLES.filter((other) => other !== role).map((other) => `${WILLS}/${other}`);
  const subscriptions: ISubscription[] = [];
  for (let left = client.isHolding ? 1 : dice.of(1, 1, 2, 3); left > 0; left--) {
    const topic = dice.pick(dice.oneIn(5) ? [...known.keys(), ...wills] : FILTERS) ?? "";
    const former = known.get(topic);
    // Mosquitto keeps these two options of a subscription that is replaced, and ignores No Local for retained messages.
    const nl = former?.nl ?? (isBridge || (isVersion5 && dice.oneIn(4)));
    const rap = former?.rap ?? (isBridge || (isVersion5 && dice.oneIn(3)));
    const rh = !isVersion5 ? 0 : nl && client.hasRetained ? 2 : dice.of(0, 0, 1, 2);
    const qos = drawing.qos();
    const isAmbiguous = known
      .values()
      .some(
        (other) =>
          other.topic !== topic &&
          overlap(other.topic, topic) &&
          (isVersion5 ? other.identifier === identifier : other.qos !== qos || rap || other.rap || other.nl),
      );
    const isLeftOut =
      isAmbiguous ||
      subscriptions.some((other) => other.topic === topic) ||
      (former === undefined && known.size >= SUBSCRIPTIONS_MAX) ||
      (!isVersion5 && (nl !== isBridge || rap !== isBridge || (nl && client.hasRetained)));
    if (isLeftOut) continue;
    known.set(topic, { topic, qos, nl, rap, identifier });
    subscriptions.push({ topic, qos, ...(isVersion5 && { nl, rap, rh }) });
  }
  if (subscriptions.length === 0) return undefined;
  return { kind: "subscribe", role, subscriptions, ...(identifier !== undefined && { identifier }) };
}

function unsubscribe({ dice }: Drawing, { role, subscriptions }: Client): Step {
  const filters = [dice.pick([...subscriptions.keys(), `${ROOT}/+`]) ?? "", ...dice.some(3, [`${ROOT}/#`, ROOT])];
  for (const filter of filters) subscriptions.delete(filter);
  return { kind: "unsubscribe", role, filters };
}

function hold({ dice }: Drawing, client: Client): Step {
  client.isHolding = true;
  return { kind: "hold", role: client.role, holds: dice.of("publish", "publish", "pubrel") };
}

function acknowledge(_: Drawing, client: Client): Step {
  client.isHolding = false;
  return { kind: "acknowledge", role: client.role };
}
