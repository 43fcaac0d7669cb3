import assert from "node:assert/strict";
import { test } from "node:test";
import { AmqpHistory, DEAD, type Delivery, type Publish, type Transaction } from "./amqp-history.ts";
import { checkAmqpSafety, findUnfinished } from "./check-amqp.ts";

interface Story {
  readonly publishes: readonly Partial<Publish>[];
  readonly deliveries: readonly Partial<Delivery>[];
  readonly more?: (history: AmqpHistory) => void;
}

/** By default, `m` is confirmed at 2 ms, and is acknowledged from the queue `q`. */
function check({ publishes, deliveries, more }: Story): void {
  const history = new AmqpHistory(
    ["q", "r", DEAD].map((name) => ({ name, deathReasons: name === "r" ? ["expired"] : [], isOrdered: true })),
  );
  for (const [sequence, { id = "m", ...publish }] of publishes.entries())
    history.publishes.set(id, {
      id,
      session: "p",
      sequence,
      routingKey: "k",
      targets: ["q"],
      body: "",
      sentMs: 1,
      confirmedMs: 2,
      contacts: [1],
      ...publish,
    });
  for (const delivery of deliveries)
    history.deliveries.push({
      queue: "q",
      id: "m",
      body: "",
      session: "c",
      redelivered: false,
      askedMs: 0,
      receivedMs: 3,
      result: "ack",
      ...delivery,
    });
  more?.(history);
  checkAmqpSafety(history, { areClocksSteady: true });
  const unfinished = findUnfinished(history);
  if (unfinished !== undefined) throw unfinished;
}

const transaction = (state: Transaction["state"]): Transaction => ({ id: "t", onlyAcknowledges: false, state });
const letter = (queue: string, reason: string): Partial<Delivery> => ({ queue: DEAD, death: { queue, reason } });
const later = { askedMs: 5, receivedMs: 6 };
const plain = { publishes: [{}], deliveries: [{}] };

test("requeues, doubled dead letters and a first delivery that arrives late are allowed", () => {
  const deliveries = [
    { redelivered: true },
    { receivedMs: 9, result: "requeue" } as const,
    letter("r", "expired"),
    letter("r", "expired"),
  ];
  check({ publishes: [{ targets: ["q", "r"] }], deliveries });
});

const BROKEN: readonly (readonly [string, RegExp, Story])[] = [
  ["a copy is lost", /reaches every stored queue/, { publishes: [{ targets: ["q", "r"] }], deliveries: [{}] }],
  [
    "a rejected message has no dead letter",
    /reaches every stored queue/,
    { publishes: [{}], deliveries: [{ result: "reject" }] },
  ],
  ["a message is in the wrong queue", /only published/, { publishes: [{}], deliveries: [{}, { queue: "r" }] }],
  ["a body has changed", /only published/, { publishes: [{}], deliveries: [{ body: "x" }] }],
  ["a message expires without a TTL", /true reason/, { publishes: [{}], deliveries: [letter("q", "expired")] }],
  ["two deliveries lack the flag", /flag redelivered/, { publishes: [{}], deliveries: [{}, {}] }],
  [
    "the second delivery lacks the flag",
    /flag redelivered/,
    { publishes: [{}], deliveries: [{ redelivered: true }, later] },
  ],
  [
    "a settled message returns",
    /does not return/,
    { publishes: [{}], deliveries: [{ settledMs: 4 }, { ...later, redelivered: true }] },
  ],
  ["messages change places", /keep the order/, { publishes: [{}, { id: "n" }], deliveries: [{ id: "n" }, {}] }],
  [
    "a rolled-back message arrives",
    /invisible/,
    { publishes: [{ transaction: transaction("open") }], deliveries: [{}] },
  ],
  [
    "half a transaction arrives",
    /atomic/,
    { publishes: [{ transaction: transaction("committing"), targets: ["q", "r"] }], deliveries: [{}] },
  ],
  [
    "two transactions acknowledge one message",
    /atomic/,
    {
      publishes: [{}],
      deliveries: [
        { transaction: transaction("committed") },
        { redelivered: true, transaction: transaction("committed") },
      ],
    },
  ],
  [
    "a reply was never sent",
    /direct reply/,
    { ...plain, more: ({ receivedReplies }) => receivedReplies.push({ id: "m", session: "p" }) },
  ],
  [
    "two clients have the lock",
    /one owner/,
    {
      ...plain,
      more: ({ holds }) => holds.push({ session: "a", fromMs: 1, untilMs: 3 }, { session: "b", fromMs: 2, untilMs: 2 }),
    },
  ],
  [
    "a temporary queue misses a message",
    /after bind-ok/,
    {
      ...plain,
      more: ({ subscriptions }) =>
        subscriptions.push({ queue: "t", routingKey: "k", owner: 1, boundMs: 0, untilMs: 9 }),
    },
  ],
];

for (const [what, invariant, story] of BROKEN)
  test(`it is a violation if ${what}`, () => assert.throws(() => check(story), invariant));
