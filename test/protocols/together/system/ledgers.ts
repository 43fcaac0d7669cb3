import assert from "node:assert/strict";
import { Conversation, type Tally } from "../../../soak/conversation.ts";
import type { FlowContext } from "../../../soak/flows/flow.ts";
import { FLOWS } from "../../../soak/soak-load.ts";
import { until } from "../../../support/until.ts";

/** A sender and a receiver of each protocol, with a ledger between them. A second group reads everything at the end. */
export class Ledgers implements AsyncDisposable {
  readonly #tallies = new Map<string, Tally>();
  readonly #problems: string[] = [];
  readonly #running: Promise<unknown>;
  #isStopped = false;

  constructor(context: FlowContext) {
    const conversations = FLOWS.map((flowOf) => {
      const flow = flowOf(context);
      const tally = { acknowledged: 0, repeated: 0, errors: 0, visits: 0, longestSendMs: 0 };
      this.#tallies.set(flow.name, tally);
      return new Conversation({
        flow,
        route: { kind: "steady", topic: `ledger-${flow.name}`, group: `ledger-${flow.name}-group` },
        bodyBytes: 200,
        pauseMs: 100,
        continues: () => !this.#isStopped,
        lateGroup: { isOrdered: false },
        tally,
        // Restarts end connections, and the conversation then opens new ones.
        onError: () => {},
        onProblem: (problem) => this.#problems.push(problem),
      });
    });
    this.#running = Promise.all(conversations.map((conversation) => conversation.run()));
  }

  /** Waits until each protocol has acknowledged further messages. */
  async untilAcknowledged(): Promise<void> {
    const goals = [...this.#tallies].map(([name, tally]) => ({ name, tally, goal: tally.acknowledged + 3 }));
    for (const { name, tally, goal } of goals) await until(() => tally.acknowledged >= goal, `${name} sends messages`);
  }

  /** Stops sending, and checks that both groups have got every acknowledged message. */
  async check(): Promise<void> {
    await this[Symbol.asyncDispose]();
    assert.deepEqual(this.#problems, []);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isStopped = true;
    await this.#running;
  }
}
