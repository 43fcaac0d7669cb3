import { RequestCode, ResponseCode } from "../../../../../src/protocols/rocketmq/listener/remoting/command.ts";
import { EPOCH_MS } from "../../../../../src/testing/kernel/machine.ts";
import { parseMessages, propertiesText, type RawFrame } from "../../support/remoting-frames.ts";
import type { Sent } from "../rocketmq-history.ts";
import { RETRY_MS } from "../rocketmq-life.ts";
import { TAGS } from "../rocketmq-plan.ts";
import type { Request } from "./client-connection.ts";
import { ClientInstance } from "./client-instance.ts";
import type { RemotingLife, RemotingRun } from "./remoting-life.ts";
import { LEVEL_MS, PRODUCER_GROUP, TOPIC } from "./remoting-plan.ts";

const KINDS = ["plain", "plain", "level", "timer", "transaction"] as const;
type Kind = (typeof KINDS)[number];
type ProducerLife = RemotingLife<RemotingRun> & { readonly client: ClientInstance };

const DECISIONS = { commit: 8, rollback: 12, unknown: 0 } as const;

/** Sends messages of all kinds, and answers checks, also for the orphans of other producers. */
export async function produce(process: RemotingLife<RemotingRun>, name: string): Promise<void> {
  const { run, random, pause } = process;
  const client = new ClientInstance(process, {
    topics: [TOPIC],
    heartbeat: { producerDataSet: [{ groupName: PRODUCER_GROUP }], consumerDataSet: [] },
    onCommand: (command, from) => checked(life, command, from),
  });
  const life: ProducerLife = { ...process, client };
  await client.start();
  const sends: Promise<unknown>[] = [];
  for (; run.phase === "faults"; await pause(random.between(0, 2 * run.plan.sendMs)))
    sends.push(send(life, random.pick(KINDS) ?? "plain"));
  await Promise.all(sends);
  run.sending.delete(name);
  while (run.phase === "calm") await pause(RETRY_MS);
  for (const kind of KINDS) while (!(await send(life, kind))) await pause(RETRY_MS);
  run.sending.delete(name);
}

function draw({ run, random, now }: ProducerLife, kind: Kind): Sent {
  return {
    id: `M${run.ledger.log.sent.size + 1}`,
    tag: random.pick(TAGS) ?? "",
    sentMs: now(),
    ...(!random.oneIn(3) && { amount: random.below(12) }),
    ...(run.phase === "faults" && random.oneIn(15) && { alwaysFails: true }),
    ...(kind === "level" && { dueMs: now() + LEVEL_MS }),
    ...(kind === "timer" && { dueMs: Math.floor(now()) + random.below(run.phase === "faults" ? 8_000 : 1_000) }),
    ...(kind === "transaction" && { isHalf: true }),
  };
}

function requestOf({ id, tag, amount, dueMs = 0, sentMs }: Sent, kind: Kind, queueId: number): Request {
  const properties = propertiesText({
    UNIQ_KEY: id,
    TAGS: tag,
    ...(amount !== undefined && { amount: String(amount) }),
    ...(kind === "level" && { DELAY: "1" }),
    ...(kind === "timer" && { TIMER_DELIVER_MS: String(EPOCH_MS + dueMs) }),
    ...(kind === "transaction" && { TRAN_MSG: "true", PGROUP: PRODUCER_GROUP }),
  });
  const route = { a: PRODUCER_GROUP, b: TOPIC, c: "TBW102", d: 4, e: queueId };
  const message = { f: kind === "transaction" ? 4 : 0, g: EPOCH_MS + Math.floor(sentMs), h: 0, i: properties };
  return { code: RequestCode.SEND_MESSAGE_V2, fields: { ...route, ...message }, body: Buffer.from(id) };
}

/** Returns whether the send has succeeded. */
async function send(life: ProducerLife, kind: Kind): Promise<boolean> {
  const { run, client, random, pause, now } = life;
  const queues = client.queues.get(TOPIC);
  if (queues === undefined) return false;
  const sent = draw(life, kind);
  const queueId = random.below(queues);
  run.ledger.sending(sent, sent.isHalf ? undefined : queueId);
  let answer = await client.call(requestOf(sent, kind, queueId));
  // Repeating a send of another kind could add a duplicate.
  if (sent.isHalf && (answer === undefined || random.oneIn(10)))
    answer = await client.call(requestOf(sent, kind, random.below(queues)), { address: random.pick(run.nameServers) });
  if (answer === undefined) return false;
  const { transactionId, recallHandle, queueOffset } = answer.fields;
  sent.storedMs = now();
  run.ledger.log.count("sends");
  if (kind === "plain") run.ledger.logged(sent, { partition: queueId, offset: Number(queueOffset) });
  if (run.phase === "faults") {
    // This leaves a half message as an orphan, and a delayed one without a recall.
    if (random.oneIn(3)) return true;
    await pause(random.between(0, random.oneIn(3) ? 3_000 : 20));
  }
  if (sent.isHalf) client.oneWay(decisionOf(life, sent, transactionId));
  if (recallHandle !== undefined && random.oneIn(2)) await recall(life, sent, recallHandle);
  return true;
}

async function recall({ run, client, now }: ProducerLife, sent: Sent, recallHandle: string): Promise<void> {
  sent.mayBeRecalled = true;
  const answer = await client.call(
    { code: RequestCode.RECALL_MESSAGE, fields: { producerGroup: PRODUCER_GROUP, topic: TOPIC, recallHandle } },
    { expected: [ResponseCode.ILLEGAL_OPERATION] },
  );
  if (answer?.code === ResponseCode.ILLEGAL_OPERATION) run.ledger.log.recallRefused(sent);
  if (answer?.code !== ResponseCode.SUCCESS) return;
  sent.recalledMs = now();
  run.ledger.log.count("recalls");
}

function checked(life: ProducerLife, { code, fields, body }: RawFrame, from: string): void {
  const { log } = life.run.ledger;
  const [message] = code === RequestCode.CHECK_TRANSACTION_STATE ? parseMessages(body) : [];
  // A client finds its producer by this property.
  if (message?.properties["PGROUP"] !== PRODUCER_GROUP) return;
  const sent = log.identify(message.properties["UNIQ_KEY"], message.body);
  if (sent === undefined) return;
  sent.isChecked = true;
  log.count("checks");
  life.client.oneWay(decisionOf(life, sent, fields["transactionId"]), from);
}

/** Has no topic, like that of release 4.9. */
function decisionOf({ run, random }: ProducerLife, sent: Sent, transactionId: string | undefined): Request {
  const knows = run.phase !== "faults" || !random.oneIn(8);
  if (knows) sent.decision ??= random.oneIn(3) ? "rollback" : "commit";
  const commitOrRollback = DECISIONS[(knows && sent.decision) || "unknown"];
  const fields = { producerGroup: PRODUCER_GROUP, msgId: sent.id, transactionId, commitOrRollback };
  return { code: RequestCode.END_TRANSACTION, fields };
}
