import { setTimeout as sleep } from "node:timers/promises";
import type { Quire } from "quiremq";
import { sumOf } from "../../src/base/algorithms/sum-of.ts";
import { Conversation, type ConversationOptions, type Tally } from "../soak/conversation.ts";
import type { FlowContext } from "../soak/flows/flow.ts";
import { FLOWS } from "../soak/soak-load.ts";
import type { FaultCluster } from "./fault-cluster.ts";

const BODY_BYTES = 200;
/** With 18 senders, this gives about 250 records per second. */
const PAUSE_MS = 55;
const POLL_MS = 20;
/** After this time, multiplied by the patience, service counts as lost for good. */
const GIVE_UP_MS = 60_000;
/** From this patience on, each flow has only one conversation, because the machine could not even start more. */
const STARVED_PATIENCE = 10;

interface ProtocolLoadOptions extends Pick<ConversationOptions, "onError" | "onProblem"> {
  readonly cluster: FaultCluster;
  readonly admin: Quire;
  /** Divides the rate of records. */
  readonly patience: number;
}

interface Sender {
  readonly flow: string;
  readonly group: string;
  readonly tally: Tally;
}

/** The clients of the soak's flows. Each flow has one conversation for each broker, with its own topic. */
export class ProtocolLoad {
  readonly #senders: Sender[] = [];
  readonly #running: Promise<void>[] = [];
  readonly #giveUpMs: number;
  #isStopped = false;

  constructor({ cluster, admin, patience, onError, onProblem }: ProtocolLoadOptions) {
    this.#giveUpMs = GIVE_UP_MS * patience;
    const nodeIds = cluster.nodeIds.slice(0, patience < STARVED_PATIENCE ? undefined : 1);
    for (const flowOf of FLOWS) {
      for (const [at, nodeId] of nodeIds.entries()) {
        // Each new client tries the next broker first.
        let calls = at;
        const addresses: FlowContext["addresses"] = (protocol) => {
          const all = cluster.addressesOf(protocol);
          const first = calls++ % all.length;
          return [...all.slice(first), ...all.slice(0, first)];
        };
        const flow = flowOf({ admin, addresses });
        const group = `${flow.name}-${nodeId}`;
        const tally: Tally = { acknowledged: 0, repeated: 0, errors: 0, visits: 0, longestSendMs: 0 };
        const conversation = new Conversation({
          flow,
          route: { kind: "steady", topic: group, group },
          bodyBytes: BODY_BYTES,
          pauseMs: PAUSE_MS * patience,
          continues: () => !this.#isStopped,
          // An AMQP queue keeps the order too, as long as its only consumer does not fail.
          lateGroup: { isOrdered: flow.isOrdered || flow.name === "amqp" },
          tally,
          onError,
          onProblem,
        });
        this.#senders.push({ flow: flow.name, group, tally });
        this.#running.push(conversation.run());
      }
    }
  }

  get acknowledged(): number {
    return sumOf(this.#senders, ({ tally }) => tally.acknowledged);
  }

  /** Returns the tallies of each flow's conversations, by the name of the flow. */
  get tallies(): Map<string, Tally[]> {
    const tallies = new Map<string, Tally[]>();
    for (const { flow, tally } of this.#senders) tallies.getOrInsert(flow, []).push(tally);
    return tallies;
  }

  /**
   * Returns for each flow the longest time that a sender has needed for a record since the last call, with all its
   * retries and new connections.
   */
  takePauses(): Map<string, number> {
    const longest = (tallies: Tally[]): number => Math.max(...tallies.map(({ longestSendMs }) => longestSendMs));
    const pauses = new Map([...this.tallies].map(([flow, tallies]) => [flow, longest(tallies)]));
    for (const { tally } of this.#senders) tally.longestSendMs = 0;
    return pauses;
  }

  /** Waits until each sender has an acknowledgement for a record that it sends from now on. Returns that time. */
  async untilServed(): Promise<number> {
    const startMs = performance.now();
    const counts = new Map(this.#senders.map((sender) => [sender, sender.tally.acknowledged + 2]));
    for (; ; await sleep(POLL_MS)) {
      const waiting = [...counts].filter(([{ tally }, count]) => tally.acknowledged < count);
      const passedMs = performance.now() - startMs;
      if (waiting.length === 0) return passedMs;
      if (passedMs > this.#giveUpMs) {
        const groups = waiting.map(([{ group }]) => group).join(", ");
        throw new Error(`the senders of ${groups} have had no acknowledgement for ${this.#giveUpMs / 1_000} s`);
      }
    }
  }

  /** Resolves when every acknowledged record has arrived at both of its groups, or is reported as lost. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#running);
  }
}
