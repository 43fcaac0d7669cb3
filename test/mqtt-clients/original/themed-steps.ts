/** Sequences about one feature, which needs more care than mixed steps take. */
import { type Drawing, LONG_SECONDS, ROOT, type Steps, subscribe, UNSEEN, WILLS } from "./drawing.ts";
import { type Connect, MATCH } from "./step.ts";

/** Mosquitto looks at its timers once in a second, and lets a further second pass. */
export const LAPSE = { kind: "wait", ms: 3_500 } as const;

/** A subscriber whose window fills, with reconnects and takeovers on both ends. */
export function* windowSteps(drawing: Drawing): Steps {
  const { dice, profile } = drawing;
  const name = `${ROOT}/${dice.of("a", "b")}`;
  const version = profile.window === undefined ? 5 : drawing.version();
  const hasOwnLimit = version === 5 && (profile.window === undefined || !dice.oneIn(4));
  const isPersistent = !dice.oneIn(3);
  const senderVersion = drawing.version();
  let receiveMaximum: number = dice.of(1, 2, 3, 5);
  const connect = (): Connect => {
    const more = {
      holds: dice.of("publish", "publish", "pubrel"),
      ...(hasOwnLimit && { options: { properties: { receiveMaximum } } }),
    };
    return isPersistent ? drawing.resume("slow", version, more) : drawing.connect("slow", version, more);
  };
  yield drawing.resume("sender", senderVersion);
  if (dice.oneIn(3)) yield { ...drawing.publish("sender", name, dice.of(1, 2)), retain: true };
  yield connect();
  yield subscribe("slow", dice.of(name, `${ROOT}/#`), dice.of(1, 2, 2));
  for (let left = 8 + dice.below(12); left > 0; left--) {
    const what = dice.of("publish", "publish", "repeat", "acknowledge", "acknowledge", "return");
    if (what === "publish") yield drawing.publish("sender", name, dice.of(1, 2), 1 + dice.below(hasOwnLimit ? 4 : 12));
    if (what === "repeat")
      yield { ...drawing.publish("sender", name, 2), repeat: { after: drawing.resume("sender", senderVersion) } };
    if (what === "acknowledge") yield { kind: "acknowledge", role: "slow", count: 1 + dice.below(3) };
    if (what !== "return" || !isPersistent) continue;
    if (dice.oneIn(2)) {
      yield { kind: "disconnect", role: "slow", ...(dice.oneIn(2) && { packet: {} }) };
      yield drawing.publish("sender", name, dice.of(1, 2), 2);
    }
    receiveMaximum += dice.of(0, 0, 1);
    yield connect();
  }
  yield { kind: "acknowledge", role: "slow" };
}

/** Two groups whose members come and go. Only the last member of a group stays subscribed while it is offline. */
export function* sharedSteps(drawing: Drawing): Steps {
  const { dice } = drawing;
  const senderVersion = drawing.version();
  const groups = ["g", "é h"].map((group) => ({
    group,
    filter: `$share/${group}/${dice.of(`${ROOT}/#`, `${ROOT}/a`, `+/${MATCH}/+`)}`,
    version: drawing.version(),
    qos: drawing.qos(),
    rap: dice.oneIn(2),
    identifier: dice.oneIn(2) ? { identifier: 7 } : {},
    members: new Set<string>(),
  }));
  const publish = (qos = drawing.qos()) => ({
    ...drawing.publish("sender", `${ROOT}/${dice.of("a", "a", "b", "a/b")}`, qos, 1 + dice.below(4)),
    retain: dice.oneIn(4),
    properties: drawing.properties(senderVersion),
  });
  yield drawing.connect("sender", senderVersion);
  for (let left = 12 + dice.below(12); left > 0; left--) {
    const { group, filter, version, qos, rap, identifier, members } = dice.pick(groups) as (typeof groups)[number];
    const role = `${group}${dice.of(1, 2, 3)}`;
    if (dice.oneIn(2)) yield publish();
    else if (!members.has(role)) {
      members.add(role);
      const isPersistent = role.endsWith("1");
      yield isPersistent ? drawing.resume(role, version, { group }) : drawing.connect(role, version, { group });
      const subscriptions = [{ topic: filter, qos, ...(version === 5 && { rap }) }];
      yield { kind: "subscribe", role, subscriptions, ...(version === 5 && identifier) };
    } else if (role.endsWith("1") && members.size === 1 && qos > 0) {
      yield { kind: "disconnect", role };
      yield publish(dice.of(1, 2));
      yield drawing.resume(role, version, { group });
    } else {
      members.delete(role);
      if (role.endsWith("1") || dice.oneIn(2)) yield { kind: "unsubscribe", role, filters: [filter] };
      yield { kind: "disconnect", role, ...(dice.oneIn(2) && { packet: {} }) };
    }
  }
}

/**
 * Sessions, messages and wills that expire. An interval is one second or outlasts the sequence, and nothing depends on
 * a short one before it has certainly passed.
 */
export function* timedSteps(drawing: Drawing): Steps {
  const { dice } = drawing;
  const seconds = (): number => dice.of(1, LONG_SECONDS);
  const roles = ["a", "b", "c"];
  yield drawing.connect("sender", 5);
  for (const role of roles) {
    const will = {
      name: `${WILLS}/${role}`,
      tag: drawing.payload().tag,
      qos: drawing.qos(),
      retain: dice.oneIn(2),
      properties: { ...drawing.properties(5), willDelayInterval: seconds() },
    };
    const options = { properties: { sessionExpiryInterval: seconds() } };
    yield drawing.resume(role, 5, { options, ...(dice.oneIn(2) && { will }) });
    yield subscribe(role, `${UNSEEN}/#`, dice.of(1, 2));
    const packet = { reasonCode: 4, properties: { sessionExpiryInterval: seconds() } };
    yield { kind: "disconnect", role, ...(dice.oneIn(2) && { packet }) };
  }
  for (let left = 2 + dice.below(4); left > 0; left--)
    yield {
      ...drawing.publish("sender", `${UNSEEN}/${dice.of("a", "b", "c")}`, dice.of(1, 2)),
      retain: dice.oneIn(2),
      properties: dice.oneIn(4) ? {} : { messageExpiryInterval: seconds() },
    };
  yield LAPSE;
  for (const role of roles) yield drawing.resume(role, drawing.version());
  yield drawing.connect("late", drawing.version());
  for (const filter of [`${UNSEEN}/#`, `${WILLS}/#`]) yield subscribe("late", filter, drawing.qos());
  yield { kind: "disconnect", role: "late" };
  if (!dice.oneIn(3)) return;
  const will = { name: `${WILLS}/silent`, tag: "will", qos: 1 } as const;
  yield { ...drawing.connect("silent", drawing.version(), { will }), kind: "fall silent", about: "silence" };
}

/** A subscriber with a Maximum Packet Size, and messages around it. */
export function* sizedSteps(drawing: Drawing): Steps {
  const { dice } = drawing;
  const name = `${ROOT}/a`;
  const maximumPacketSize = dice.of(100, 1_000, 20_000);
  // Mosquitto counts a skipped message against the Receive Maximum for ever.
  const options = { properties: { maximumPacketSize, receiveMaximum: 1_000 } };
  yield drawing.connect("sender", drawing.version());
  yield dice.oneIn(2) ? drawing.connect("small", 5, { options }) : drawing.resume("small", 5, { options });
  for (let left = 8; left > 0; left--) {
    if (left % 4 === 0) yield subscribe("small", name, 2);
    const qos = drawing.qos();
    const lengthBytes = maximumPacketSize < 128 ? 1 : maximumPacketSize < 16_384 ? 2 : 3;
    const fitting = maximumPacketSize - (1 + lengthBytes + 2 + name.length + (qos > 0 ? 2 : 0) + 1);
    // One byte too many is a scene.
    const payloads = [{ tag: drawing.payload().tag, bytes: fitting + dice.of(-1, 0, 0, 2, 50) }];
    yield { kind: "publish", role: "sender", name, qos, retain: dice.oneIn(3), payloads };
  }
}

/** Messages, wills and subscriptions on both sides of each line of the profile's ACL file. */
export function* deniedSteps(drawing: Drawing): Steps {
  const { dice } = drawing;
  const names = [
    ...["a", "secret", "secret/a"].map((rest) => `${ROOT}/${rest}`),
    ...["read", "write", "none"].map((root) => `${root}/${MATCH}`),
    ...["a", "b"].map((role) => `own/${MATCH}/${MATCH}${role}`),
  ];
  const versions = { a: drawing.version(), b: drawing.version() };
  for (let left = 4; left > 0; left--) {
    const [role, other] = dice.of(["a", "b"] as const, ["b", "a"] as const);
    // Only the witness shows when a will has been published, so an allowed will has a name that it may read.
    const name = dice.of(`${ROOT}/a`, `${ROOT}/secret`, `read/${MATCH}`, `own/${MATCH}/${MATCH}${other}`);
    const will = { name, tag: drawing.payload().tag, qos: drawing.qos(), retain: dice.oneIn(2) };
    yield drawing.resume(other, versions[other]);
    yield subscribe(other, `+/${MATCH}/#`, dice.of(1, 2));
    if (dice.oneIn(2)) yield { kind: "disconnect", role: other };
    yield drawing.connect(role, versions[role], { will });
    for (let count = 5; count > 0; count--) {
      const step = drawing.publish(role, dice.pick(names) ?? "", dice.of(0, 1, 1, 2));
      yield { ...step, retain: dice.oneIn(3) };
    }
    yield { kind: "disconnect", role, ...(dice.oneIn(4) && { packet: {} }) };
    yield drawing.resume(other, versions[other]);
  }
  const filter = dice.of(`write/${MATCH}`, `none/${MATCH}/#`, `${ROOT}/secret`, `$share/g/${ROOT}/a`);
  yield drawing.connect("c", drawing.version());
  yield { ...subscribe("c", filter, 1), about: "a subscription without a rule", isLast: true };
}
