import assert from "node:assert/strict";
import type { QuireError } from "../../../src/base/errors.ts";
import { Machine } from "../../../src/testing/kernel/machine.ts";
import { openBidi } from "../../../src/wire/call.ts";
import type { SendRequest, SendResponse } from "../../../src/wire/generated/messages.ts";
import type { Init } from "../../../src/wire/messages/messages.ts";
import { produceService } from "../../../src/wire/services.ts";
import { fromGrpcError, fromStatus } from "../../../src/wire/status.ts";
import type { SimBroker } from "../run/sim-broker.ts";
import { atEveryStep, type EveryStepOptions, type StepRun } from "./every-step.ts";
import { numbers, type Scenario, type ScenarioClient, SECOND_MS } from "./scenario.ts";

/** A Send stream of a program with generated stubs, on a machine of its own. */
export function openSend(scenario: Scenario, broker: SimBroker) {
  const process = new Machine({
    world: scenario.world,
    name: `sender-${scenario.world.events}-${broker.nodeId}`,
  }).start();
  const call = openBidi(scenario.network.portsOf(process).dial(broker.address, {}), produceService.Send);
  const responses: SendResponse[] = [];
  call.on("data", (response: SendResponse) => responses.push(response));
  const ended = new Promise<QuireError | undefined>((resolve) => {
    call.on("error", (thrown: unknown) => resolve(fromGrpcError(thrown)));
    call.on("end", () => resolve(undefined));
  });
  return {
    responses,
    send: (request: Init<SendRequest>): void => void call.write({ topic: "jobs", ...request }),
    /** Resolves with the error of the stream, if any. */
    close(): Promise<QuireError | undefined> {
      call.end();
      return ended;
    },
    ended,
  };
}

/** Returns a broker that does not lead the first partition. */
export async function follower(scenario: Scenario): Promise<SimBroker> {
  await scenario.until(() => scenario.leader);
  return scenario.brokers.find((broker) => broker !== scenario.leader) as SimBroker;
}

export const recordOf = (value: number) => ({ value: Buffer.from(JSON.stringify(value)) });

export const reasonOf = ({ error }: Pick<SendResponse, "error">): string | undefined =>
  error === null ? undefined : fromStatus(error).reason;

/** Returns the values in each partition. */
export async function readValues({ topic }: ScenarioClient, partitions: number): Promise<number[][]> {
  const values = numbers(partitions).map((): number[] => []);
  for await (const { partition, value } of topic.read({ from: "earliest", to: "latest" }))
    values[partition]?.push(value);
  return values;
}

const PARTITIONS = 2;
const REQUESTS = 8;
const PERIOD_MS = 2;

/**
 * Sends a pipeline of requests through a broker that does not lead partition 0, with a fault at every step, and one
 * more request after the repair.
 */
export const sendAtEveryStep = (options: Omit<EveryStepOptions, "topic">): Promise<void> =>
  atEveryStep({ ...options, topic: { partitions: PARTITIONS } }, async (run) => {
    const { scenario, accepting, client, underFault } = run;
    const first = await underFault(() => sendRequests(run, numbers(REQUESTS)));
    await scenario.until(() => accepting.isRunning);
    await scenario.sleep(4 * SECOND_MS);
    const second = await sendRequests(run, [REQUESTS, REQUESTS + 1]);
    const values = await readValues(client, PARTITIONS);

    const mayBeUnanswered = options.action === "kill" && options.victim === "accepting broker";
    const mayFail = options.repairAfterMs === "never" || (options.repairAfterMs ?? 0) > 30 * SECOND_MS;
    if (!mayBeUnanswered) assert.equal(first.length, REQUESTS, "every request is answered");
    if (!mayFail)
      assert.deepEqual(
        first.flatMap((response) => reasonOf(response) ?? []),
        [],
        "the fault is invisible",
      );
    assert.deepEqual(second.map(reasonOf), [undefined, undefined], "writes continue");
    for (const stored of values)
      assert.deepEqual(
        stored,
        [...new Set(stored)].sort((a, b) => a - b),
        "nothing is doubled or reordered",
      );
    for (const [request, response] of [
      ...first.entries(),
      ...second.map((each, at) => [REQUESTS + at, each] as const),
    ]) {
      const stored = values[request % PARTITIONS] ?? [];
      const reason = reasonOf(response);
      if (reason === undefined)
        assert.deepEqual(
          response.records.map(({ offset }) => stored[offset]),
          valuesOf(request),
          "a confirmed record is at its offset",
        );
      else if (reason !== "WRITE_OUTCOME_UNKNOWN")
        assert.ok(!stored.includes(2 * request), `request ${request} is stored after ${reason}`);
    }
  });

const valuesOf = (request: number): number[] => [2 * request, 2 * request + 1];

async function sendRequests({ scenario, accepting }: StepRun, requests: readonly number[]): Promise<SendResponse[]> {
  const stream = openSend(scenario, accepting);
  for (const request of requests) {
    stream.send({ partition: request % PARTITIONS, records: valuesOf(request).map(recordOf) });
    await scenario.sleep(PERIOD_MS);
  }
  await stream.close();
  return stream.responses;
}
