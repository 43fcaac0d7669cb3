// A driver of application.ts.
import { once } from "node:events";
import { createRequire } from "node:module";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

const { BrokerAsPromised, withDefaultConfig } = createRequire(join(process.env.CLIENT_FOLDER, "index.js"))("rascal");

const [command, url] = process.argv.slice(2);
const deadLettersTo = (exchange, more) => ({ options: { arguments: { "x-dead-letter-exchange": exchange, ...more } } });
const KINDS = ["note", "twice", "shaky", "postponed", "doomed"];
const vhost = {
  connection: { url },
  exchanges: ["work", "delay", "graveyard"],
  queues: {
    ...Object.fromEntries(KINDS.map((kind) => [kind, deadLettersTo("graveyard")])),
    waiting: deadLettersTo("work", { "x-message-ttl": 500 }),
    buried: {},
    answers: { replyTo: true, options: { exclusive: true } },
  },
  bindings: [...KINDS.map((kind) => `work[${kind}] -> ${kind}`), "delay[#] -> waiting", "graveyard[#] -> buried"],
  publications: {
    work: { exchange: "work", replyTo: "answers" },
    later: { exchange: "delay" },
    answer: { exchange: "" },
  },
};
const broker = await BrokerAsPromised.create(withDefaultConfig({ vhosts: { "/": vhost } }));
broker.on("error", console.error);

const subscribe = async (queue, handle) =>
  (await broker.subscribe(`/${queue}`)).on("message", handle).on("error", console.error);
const send = async (routingKey, content, outcome = "success") =>
  once((await broker.publish("work", content, { routingKey })).on("error", console.error), outcome);
const failure = new Error("the handler fails");

async function serve() {
  await subscribe("note", (_, { number }, settle) => {
    console.log(`read ${number}`);
    settle();
  });
  await subscribe("twice", async ({ properties }, { number }, settle) => {
    (await broker.publish("answer", { number: number * 2 }, properties.replyTo)).on("error", console.error);
    settle();
  });
  await subscribe("shaky", (_, __, settle) =>
    settle(failure, [{ strategy: "republish", attempts: 2 }, { strategy: "nack" }]),
  );
  await subscribe("doomed", (_, __, settle) => settle(failure, { strategy: "republish", immediateNack: true }));
  await subscribe("postponed", ({ properties }, text, settle) => {
    const [death] = properties.headers["x-death"] ?? [];
    if (death === undefined) return settle(failure, { strategy: "forward", publication: "later" });
    console.log(`saw delayed retry ${text} ${death.reason} in ${death.queue}`);
    settle();
  });
  await subscribe("buried", ({ properties: { headers } }, text, settle) => {
    const queue = headers["x-first-death-queue"];
    const { republished = 0 } = headers.rascal.recovery[queue];
    console.log(`saw dead letter ${text} from ${queue} after ${republished} retries`);
    settle();
  });
  console.log("started");
}

async function call() {
  for (const kind of ["shaky", "postponed", "doomed"]) await send(kind, "book");
  const [returned] = await send("nowhere", "book", "return");
  console.log(`saw return ${returned.fields.replyText}`);
  const answer = once(await subscribe("answers", (_, __, settle) => settle()), "message");
  await send("twice", { number: 21 });
  console.log(`saw reply ${(await answer)[1].number}`);
  await broker.shutdown();
}

async function produce() {
  for (let number = 1; ; number++) {
    await send("note", { number }).then(() => console.log(`acked ${number}`), console.error);
    await sleep(20);
  }
}

await { serve, call, produce }[command]();
