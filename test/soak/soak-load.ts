import { setTimeout as sleep } from "node:timers/promises";
import { Conversation, type ConversationOptions, type Tally } from "./conversation.ts";
import { amqpFlow } from "./flows/amqp-flow.ts";
import type { Flow, FlowContext } from "./flows/flow.ts";
import { jobFlow, recordFlow } from "./flows/grpc-flows.ts";
import { kafkaFlow } from "./flows/kafka-flow.ts";
import { mqttFlow } from "./flows/mqtt-flow.ts";
import { rocketmqFlow } from "./flows/rocketmq-flow.ts";
import { timing } from "./timing.ts";

export const FLOWS = [recordFlow, jobFlow, kafkaFlow, amqpFlow, mqttFlow, rocketmqFlow];
/** Large enough to fill the brokers' caches during the warm-up. */
const STEADY_BODY_BYTES = 20_000;
const VISIT = { bodyBytes: 100, pauseMs: 0, continues: (acknowledged: number) => acknowledged < 6 };

type Reporters = Pick<ConversationOptions, "onError" | "onProblem">;

/** The clients of a soak. Each flow has one steady conversation, and one visit after the other. */
export class SoakLoad {
  readonly tallies = new Map<string, Tally>();
  readonly #reporters: Reporters;
  readonly #stopping = new AbortController();
  readonly #running: Promise<unknown>;

  constructor(context: FlowContext, reporters: Reporters) {
    this.#reporters = reporters;
    this.#running = Promise.all(FLOWS.map((flowOf, at) => this.#run(flowOf(context), at / FLOWS.length)));
  }

  /** Resolves when every acknowledged message has arrived, or is reported as lost. */
  async stop(): Promise<void> {
    this.#stopping.abort();
    await this.#running;
  }

  /** @param phase the share of the period by which the visits are delayed, so that the flows take turns */
  async #run(flow: Flow, phase: number): Promise<void> {
    const { signal } = this.#stopping;
    const tally: Tally = { acknowledged: 0, repeated: 0, errors: 0, visits: 0, longestSendMs: 0 };
    this.tallies.set(flow.name, tally);
    const shared = { ...this.#reporters, flow, tally };
    const steady = new Conversation({
      ...shared,
      route: { kind: "steady", topic: flow.name, group: `${flow.name}-steady` },
      bodyBytes: STEADY_BODY_BYTES,
      pauseMs: timing.sendMs,
      continues: () => !signal.aborted,
    }).run();
    const pause = (ms: number) => sleep(ms, undefined, { signal }).catch(() => {});
    for (await pause(phase * timing.visitMs); !signal.aborted; tally.visits++) {
      const group = `${flow.name}-${tally.visits}`;
      const route =
        tally.visits % 2 === 0
          ? ({ kind: "owner", topic: `${group}-topic`, group } as const)
          : ({ kind: "guest", topic: `${flow.name}-guests`, group } as const);
      await Promise.all([new Conversation({ ...shared, ...VISIT, route }).run(), pause(timing.visitMs)]);
    }
    await steady;
  }
}
