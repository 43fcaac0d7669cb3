import type { SimNetwork } from "../../../../src/testing/network/sim-network.ts";
import { callUnary } from "../../../../src/wire/call.ts";
import type { JobMessage } from "../../../../src/wire/generated/messages.ts";
import { OUTCOMES } from "../../../../src/wire/messages/queue-messages.ts";
import { queueService } from "../../../../src/wire/services.ts";
import type { HandlerCall } from "../../checkers/queues/handler-calls.ts";
import type { ClientLife } from "../sim-client.ts";
import { valueIn } from "./queue-facts.ts";
import { drawBehaviour, ignoreRefusal, type SimWorkerOptions } from "./sim-worker.ts";

type Channel = ReturnType<ReturnType<SimNetwork["portsOf"]>["dial"]>;

const CALL_MS = 5_000;
const WAIT_MS = 2_000;
const RETRY_MS = 300;
const OUTCOME = { succeeded: "done", threw: "fail", postponed: "retry", rejected: "deadLetter" } as const;

/** Works like a program in another language, with `Take` and `Settle` through any broker. It renews no lease. */
export async function runPollingWorker(
  life: ClientLife,
  options: SimWorkerOptions,
  network: SimNetwork,
  brokers: readonly string[],
): Promise<void> {
  const { group, plan, random } = options;
  const queue = life.quire.topic(group.topic).queue(group.name);
  const { dial } = network.portsOf(life.process);
  while (life.isOn()) {
    const channel = dial(random.pick(brokers) ?? "", {});
    try {
      await queue.create({ ...group.settings, from: group.from });
      await channel.ready(life.process.clock.wallMs() + CALL_MS);
      while (life.isOn()) {
        const request = {
          topic: group.topic,
          group: group.name,
          maxJobs: plan.concurrency,
          leaseMs: plan.leaseMs,
          maxWaitMs: WAIT_MS,
        };
        const { jobs } = await callUnary(channel, queueService.Take, request, {
          deadline: life.process.clock.wallMs() + CALL_MS,
        });
        await Promise.all(jobs.map((job) => work(life, options, channel, job)));
      }
    } catch (thrown) {
      ignoreRefusal(thrown);
      await life.pause(RETRY_MS);
    }
    channel.close();
  }
}

async function work(life: ClientLife, options: SimWorkerOptions, channel: Channel, job: JobMessage): Promise<void> {
  const {
    observer,
    group: { topic },
  } = options;
  const { token, partition, offset, attempt, priority } = job;
  const [group = 0, , lease = 0] = token.split(".").map(Number);
  const call: HandlerCall = {
    lease,
    attempt,
    priority,
    value: valueIn(job.value),
    knowsLease: false,
    mayTimeOut: false,
  };
  const judged = observer.began({ group, topic, partition, offset }, call, life.process.name);
  const { workMs, result, delayMs } = drawBehaviour(life, options);
  await life.pause(workMs);
  call.result = result;
  const results = [{ token, outcome: OUTCOMES.indexOf(OUTCOME[result]), ...(result === "postponed" && { delayMs }) }];
  const answer = await callUnary(
    channel,
    queueService.Settle,
    { results },
    { deadline: life.process.clock.wallMs() + CALL_MS },
  ).catch(ignoreRefusal);
  // An error does not say whether an earlier attempt of the broker to forward the result has counted.
  const verdict = answer?.verdicts[0];
  if (verdict?.error === null) judged(verdict.late ? "late" : "accepted");
}
