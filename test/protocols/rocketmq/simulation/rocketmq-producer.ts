import {
  ClientType,
  Code,
  Encoding,
  type Init,
  type Message,
  MessageType,
  messagingService,
  type Proto,
  protoTimeOf,
  TransactionResolution,
  TransactionSource,
} from "../../../../src/protocols/rocketmq/listener/messages.ts";
import { EPOCH_MS } from "../../../../src/testing/kernel/machine.ts";
import type { Sent } from "./rocketmq-history.ts";
import { RETRY_MS, type RocketmqLife } from "./rocketmq-life.ts";
import { TAGS, TOPIC } from "./rocketmq-plan.ts";

const KINDS = ["NORMAL", "FIFO", "FIFO", "DELAY", "TRANSACTION"] as const;
type Kind = (typeof KINDS)[number];

const topic = { name: TOPIC };

/** Sends messages of all kinds, and answers checks, also for the orphans of other producers. */
export async function produce(life: RocketmqLife, name: string): Promise<void> {
  const { run, calls, random, pause, detach } = life;
  calls.announce(
    { clientType: ClientType.PRODUCER, pubSub: "publishing", publishing: { topics: [topic] } },
    (command) => {
      if (command.command !== "recoverOrphanedTransactionCommand") return;
      const { message, transactionId } = command.recoverOrphanedTransactionCommand;
      const sent = run.ledger.identify(message?.systemProperties?.messageId, message?.body);
      if (sent === undefined) return;
      sent.isChecked = true;
      run.ledger.count("checks");
      if (run.phase !== "faults" || !random.oneIn(8))
        detach(decide(life, sent, { transactionId, source: TransactionSource.SOURCE_SERVER_CHECK }));
    },
  );
  const sends: Promise<unknown>[] = [];
  for (; run.phase === "faults"; await pause(random.between(0, 2 * run.plan.sendMs)))
    sends.push(send(life, random.pick(KINDS) ?? "NORMAL"));
  await Promise.all(sends);
  run.sending.delete(name);
  while (run.phase === "calm") await pause(RETRY_MS);
  for (const kind of KINDS) while (!(await send(life, kind))) await pause(RETRY_MS);
  run.sending.delete(name);
}

function draw({ run, random, now }: RocketmqLife, kind: Kind): Sent {
  return {
    id: `M${run.ledger.sent.size + 1}`,
    tag: random.pick(TAGS) ?? "",
    sentMs: now(),
    ...(!random.oneIn(3) && { amount: random.below(12) }),
    ...(random.oneIn(20) && { alwaysFails: true }),
    ...(kind === "FIFO" && { messageGroup: `customer${random.below(3)}` }),
    ...(kind === "DELAY" && { dueMs: Math.floor(now()) + random.below(run.phase === "faults" ? 8_000 : 1_000) }),
    ...(kind === "TRANSACTION" && { isHalf: true }),
  };
}

const messageOf = ({ id, tag, amount, messageGroup, dueMs, sentMs }: Sent, kind: Kind): Init<Message> => ({
  topic,
  body: Buffer.from(id),
  userProperties: amount === undefined ? {} : { amount: String(amount) },
  systemProperties: {
    messageId: id,
    tag,
    messageType: MessageType[kind],
    bodyEncoding: Encoding.IDENTITY,
    bornTimestamp: protoTimeOf(EPOCH_MS + sentMs),
    ...(messageGroup !== undefined && { messageGroup }),
    ...(dueMs !== undefined && { deliveryTimestamp: protoTimeOf(EPOCH_MS + dueMs) }),
  },
});

/** Returns whether the send has succeeded. */
async function send(life: RocketmqLife, kind: Kind): Promise<boolean> {
  const { run, calls, random, pause, now } = life;
  const sent = draw(life, kind);
  run.ledger.sent.set(sent.id, sent);
  const attempt = async () =>
    (await calls.unary(messagingService.SendMessage, { messages: [messageOf(sent, kind)] }))?.entries[0];
  let entry = await attempt();
  // Repeating a send of another kind could add a duplicate.
  if (sent.isHalf && (entry?.status?.code !== Code.OK || random.oneIn(10))) entry = await attempt();
  if (entry?.status?.code !== Code.OK) return false;
  sent.storedMs = now();
  run.ledger.count("sends");
  if (run.phase === "faults") {
    // This leaves a half message as an orphan, and a delayed one without a recall.
    if (random.oneIn(3)) return true;
    await pause(random.between(0, random.oneIn(3) ? 3_000 : 20));
  }
  if (kind === "TRANSACTION")
    await decide(life, sent, { transactionId: entry.transactionId, source: TransactionSource.SOURCE_CLIENT });
  if (kind === "DELAY" && random.oneIn(2)) await recall(life, sent, entry.recallHandle);
  return true;
}

async function recall({ run, calls, now }: RocketmqLife, sent: Sent, recallHandle: string): Promise<void> {
  sent.mayBeRecalled = true;
  const response = await calls.unary(messagingService.RecallMessage, { topic, recallHandle }, Code.BAD_REQUEST);
  if (response?.status?.code === Code.BAD_REQUEST) run.ledger.recallRefused(sent);
  if (response?.status?.code !== Code.OK) return;
  sent.recalledMs = now();
  run.ledger.count("recalls");
}

async function decide(
  { run, calls, random }: RocketmqLife,
  sent: Sent,
  fields: Pick<Proto<"EndTransactionRequest">, "transactionId" | "source">,
): Promise<void> {
  const end = (commits: boolean, ...expected: number[]) => {
    const resolution = commits ? TransactionResolution.COMMIT : TransactionResolution.ROLLBACK;
    return calls.unary(
      messagingService.EndTransaction,
      { topic, messageId: sent.id, resolution, ...fields },
      ...expected,
    );
  };
  sent.decision ??= random.oneIn(3) ? "rollback" : "commit";
  if ((await end(sent.decision === "commit"))?.status?.code !== Code.OK) return;
  run.ledger.count(`${sent.decision}s`);
  // Neither a repeated nor a contrary decision may have an effect.
  if (random.oneIn(3)) await end(random.oneIn(2), Code.BAD_REQUEST);
}
