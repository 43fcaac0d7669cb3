import { isDeepStrictEqual } from "node:util";
import type { Received } from "../../protocols/amqp/support/raw-client.js";
import { until, WAIT_MS_MAX } from "../../support/until.js";
import { Generator } from "./generator.js";
import { Model } from "./model.js";
import { namesOf, type Operation, shown } from "./operation.js";
import { LETTERS, type Observation, Side } from "./side.js";

const OPERATIONS_PER_SEED = 120;
/** Unless they are refused, these methods change no queue and have empty answers, so nothing needs to be inspected. */
const INERT = /\.(bind|select|qos)$/;

export interface Addresses {
  readonly rabbitmq: string;
  readonly quire: readonly string[];
}

type Pair<T> = readonly [rabbitmq: T, quire: T];

/**
 * Sends the operations of a seed to both brokers, one at a time.
 *
 * @throws Error with the operations up to the first difference
 */
export async function compareSeed(seed: number, addresses: Addresses): Promise<void> {
  const names = namesOf(seed);
  const sides: Pair<Side> = [new Side([addresses.rabbitmq], names), new Side(addresses.quire, names)];
  const model = new Model(names);
  const generator = new Generator(seed, model, names);
  const lines: string[] = [];
  // A broker that does not answer ends the seed through its closed sockets.
  const watchdog = setTimeout(() => sides.map((side) => side.close()), 2 * WAIT_MS_MAX);
  try {
    await Promise.all(sides.map((side) => side.open()));
    for (let step = 1; step <= OPERATIONS_PER_SEED; step++) {
      watchdog.refresh();
      const operation = generator.next();
      lines.push(`${step}. channel ${operation.channel}: ${shown({ ...operation.method, ...operation.content })}`);
      await compareOperation(operation, sides, model, step);
      if (sides[0].received.length > 0) lines.push(`     > ${sides[0].received.map(summaryOf).join(", ")}`);
    }
    await Promise.all(sides.map((side) => side.clear()));
  } catch (cause) {
    const replay = `AMQP_SEEDS=${seed} npm run test:amqp -- --only rabbitmq`;
    throw new Error(
      [
        `seed ${seed} fails at the last of these operations:`,
        ...lines,
        String(cause),
        `Replay it with: ${replay}`,
      ].join("\n"),
      { cause },
    );
  } finally {
    clearTimeout(watchdog);
    for (const side of sides) side.close();
  }
}

/**
 * Waits until both sides show the same. After a new dead letter they are inspected again, because it may reach a queue
 * that was inspected before its source.
 */
async function compareOperation(
  operation: Operation,
  [rabbitmq, quire]: Pair<Side>,
  model: Model,
  step: number,
): Promise<void> {
  await Promise.all([rabbitmq.perform(operation, model), quire.perform(operation, model)]);
  model.answered(operation, rabbitmq.received);
  const answers = [rabbitmq, quire].map(({ received }) => received.map(({ kind }) => kind).join());
  if (INERT.test(operation.method.kind) && answers[0] === answers[1] && !answers[0]?.includes("close")) return;
  const hasQuorumQueue = [...model.queues.values()].some(({ isQuorum }) => isQuorum);
  let last: Pair<Observation> = [{}, {}];
  const agree = async (): Promise<boolean> => {
    const before = last;
    if (hasQuorumQueue) await rabbitmq.awaitQuorumLog();
    last = await Promise.all([rabbitmq.observe(model, step), quire.observe(model, step)]);
    if (contradict(last)) throw new Error("the brokers have sent different methods");
    return isDeepStrictEqual(...last) && isDeepStrictEqual(before[1][LETTERS], last[1][LETTERS]);
  };
  await until(async () => (await agree()) || agree(), "the brokers agree").catch((cause: unknown) => {
    throw new Error([cause instanceof Error ? cause.message : String(cause), ...differencesOf(last)].join("\n"), {
      cause,
    });
  });
  model.settled(operation, rabbitmq.received, rabbitmq.found);
}

/** Whether waiting cannot help, because a channel has received different methods at the same position. */
const contradict = ([rabbitmq, quire]: Pair<Observation>): boolean =>
  Object.entries(rabbitmq).some(
    ([key, texts]) => key.includes("channel") && texts.some((text, at) => text !== (quire[key]?.[at] ?? text)),
  );

function differencesOf([rabbitmq, quire]: Pair<Observation>): string[] {
  const keys = Object.keys({ ...rabbitmq, ...quire }).filter((key) => !isDeepStrictEqual(rabbitmq[key], quire[key]));
  const listed = (broker: string, texts: readonly string[] = ["nothing"]): string[] =>
    texts.map((text) => `  ${broker} ${text}`);
  return keys.flatMap((key) => [`${key}:`, ...listed("RabbitMQ:", rabbitmq[key]), ...listed("Quire:   ", quire[key])]);
}

function summaryOf(method: Received): string {
  const details = [
    "replyCode" in method && method.replyCode,
    "deliveryTag" in method && `${method.channel}/${method.deliveryTag}`,
    method.content?.body,
  ];
  return [method.kind, ...details.filter(Boolean)].join(" ");
}
