/** The numbers are those of the invariants in src/protocols/mqtt/service/README.md. */
import { inMix, leftTo, type Mutant, mutantsOf } from "../../../simulation/mutants/mutant.ts";

const mutant = mutantsOf("mqtt");
const inFolder =
  (folder: string) =>
  (name: string, file: string, find: string, replace: string): Mutant =>
    mutant(`mqtt ${name}`, [`${folder}/${file}.ts`, find, replace]);
const inHost = inFolder("protocols/mqtt/service/host");
const inCoordinator = inFolder("protocols/mqtt/service/coordinator");
const inState = inFolder("protocols/mqtt/state/sessions");

const RACES = "test/protocols/mqtt/scenarios/mqtt-races.slow.test.ts";

const raceMutants: readonly Mutant[] = [
  inHost(
    "1: an unanswered request is not repeated",
    "coordinator-line",
    "pending.wasSent = true;",
    "if (pending.wasSent) continue;",
  ),
  inState(
    "1: a replaced connection is not evicted",
    "session-table",
    "this.byConnection.delete(session.connection);",
    ";",
  ),
  inCoordinator(
    "1: a late CONNECT replaces a newer connection",
    "host-requests",
    "arrivedMs + OVERTAKEN_MS < sinceMs",
    "false",
  ),
  inHost("1: a cut-off host keeps its queued messages", "publisher", "this.failure ??= why;", ""),
  inHost("2: a host does not wait for the cut", "fan-out", "await feed.reach(cut);", ""),
  inCoordinator("2: a coordinator does not wait for the cut", "matcher", "await feed.reach(cut);", ""),
  inHost("3: live messages do not wait for retained ones", "sender", "this.#holds === 0 && ", ""),
  inState(
    "3: a repeated subscription moves its cut",
    "deliveries",
    "session.connection.lastSubscribe === request",
    "false",
  ),
  inState("3: the backlog does not wait for retained messages", "deliveries", " || scans !== undefined", ""),
  inHost("4: a repeated PUBLISH has no DUP", "sender", "delivery.isDuplicate = isRepeated;", ""),
  inHost(
    "4: PUBREL does not wait for the commit",
    "packet-window",
    "inflight !== undefined && inflight.isReleased !== true",
    "false",
  ),
  inHost(
    "4: a successor chooses new packet ids",
    "packet-window",
    "return packetIdOf(inflight.serial);",
    "return packetIdOf(inflight.serial + this.#session.repeatsThrough);",
  ),
  inState(
    "5: a repeated PUBLISH is stored again",
    "session-table",
    "if (session.received?.has(packetId))",
    "if (false)",
  ),
  inCoordinator(
    "5: a successor appends with a new epoch",
    "outbox-relay",
    "this.#deliver(underway)",
    "this.#deliver({ ...underway, epoch: ++this.#producer.epoch })",
  ),
  inCoordinator("5: PUBREC does not wait for the append", "host-requests", "after(serials,", "after([],"),
  inHost(
    "5: PUBCOMP does not wait for the release",
    "publisher",
    'line.ask(connectionId, { kind: "release"',
    'for (const each of releases) { each.done(true); each.done = () => {}; } line.ask(connectionId, { kind: "release"',
  ),
  inCoordinator(
    "6: CONNACK does not wait for the former will",
    "host-requests",
    "tables.outbox.byClient.get(step.clientId)",
    "[]",
  ),
  inHost(
    "6: a will does not wait for the last messages",
    "hosted-session",
    "await this.#publisher?.settled();\n        line.forget",
    "line.forget",
  ),
  inState(
    "7: a device that returns from a dead broker has a will",
    "session-table",
    '"taken over", false',
    '"taken over", true',
  ),
  inState("7: the devices of a dead broker have no will", "session-table", '"abandoned", true', '"abandoned", false'),
  inHost(
    "8: a message for a full socket is dropped",
    "sender",
    "(this.#held ?? this.#queue).push(outgoing);",
    "this.#held?.push(outgoing);",
  ),
  inState(
    "shared deliveries: those of a member that has gone are forgotten",
    "shared-groups",
    "group.returned.shift() ?? ",
    "",
  ),
  inState("shared deliveries: a claimed one returns to its group", "shared-groups", "delivery.isClaimed = true;", ";"),
  inState("shared deliveries: one is adopted twice", "deliveries", "serial > share.adopted", "true"),
  inHost(
    "shared deliveries: one with QoS 2 is settled before its adoption",
    "group-member",
    "if (adopted.length > 0)",
    "adopted.forEach((delivery) => this.#settle(delivery)); if (adopted.length > 0)",
  ),
].map((each) => leftTo(RACES, each));

const WILL_ORDER = "test/protocols/mqtt/service/will-order.slow.test.ts";

const willMutants: readonly Mutant[] = [
  inCoordinator("6: a will in the outbox is not awaited", "earlier-wills", "after(serials,", "after([],"),
  inCoordinator("7: an open connection ends with its twin's CONNECT", "hosts", "?.resolve(isOpen)", "?.resolve(false)"),
].map((each) => leftTo(WILL_ORDER, each));

const inService = inFolder("protocols/mqtt/service");
const growthMutants: readonly Mutant[] = [
  inMix(
    ["producer", "growth", "mqtt persistent sessions"],
    inState("10: a backlog ignores the fences", "backlogs", "oldestIn(ancestor) < fence", "false"),
  ),
  // A feed is seldom behind a fence when the child gets its first records.
  leftTo(
    "test/protocols/mqtt/scenarios/grown-topics.slow.test.ts",
    inService(
      "10: a feed ignores the fences",
      "feed/message-feed",
      "() => fencesBefore(this.#routing.view, source)",
      "() => []",
    ),
  ),
  inMix(
    ["growth", "mqtt retained"],
    inService("a scan does not wait for the retained messages of a child", "retained/led-source", "end > 0", "false"),
  ),
];

export const mqttMutants: readonly Mutant[] = [
  ...raceMutants,
  ...willMutants,
  ...growthMutants,
  inHost("6: an online does not wait for earlier wills", "publisher", "message.name === unsettledWill?.name", "false"),
  inState("6: an earlier will is not cancelled", "session-table", "const session of replaced", "const session of []"),
  inState("overlaps: a stored session gets one copy", "deliveries", "taken.flatMap(copiesOf)", "taken"),
];
