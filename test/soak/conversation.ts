import { setTimeout as sleep } from "node:timers/promises";
import type { Client, Flow, Route, Sender } from "./flows/flow.ts";
import { MessageLedger, WINDOW } from "./message-ledger.ts";
import { timing } from "./timing.ts";

const RETRY_MS = 300;
const POLL_MS = 100;

/** The counts of one flow since the start of the run. */
export interface Tally {
  acknowledged: number;
  /** Deliveries of a message that had arrived before. The ledger decides whether they are allowed. */
  repeated: number;
  /** Failed calls. Restarts cause them, and the client is then replaced. */
  errors: number;
  visits: number;
  longestSendMs: number;
}

export interface ConversationOptions {
  readonly flow: Flow;
  readonly route: Route;
  readonly bodyBytes: number;
  readonly pauseMs: number;
  /** Whether to send another message after this many were acknowledged. */
  readonly continues: (acknowledged: number) => boolean;
  /**
   * Adds a second group that gets all messages only after the last one. The first receiver cannot notice that a message
   * is lost after its delivery. `isOrdered` says whether that group must get the messages of a key in order.
   */
  readonly lateGroup?: { readonly isOrdered: boolean };
  readonly tally: Tally;
  readonly onError: (error: string) => void;
  readonly onProblem: (problem: string) => void;
}

/** A sender and a receiver on a new route, with a ledger between them. Clients that fail are replaced. */
export class Conversation {
  readonly #options: ConversationOptions;
  readonly #ledger: MessageLedger;

  constructor(options: ConversationOptions) {
    this.#options = options;
    const { flow, route, bodyBytes, lateGroup, onProblem } = options;
    const window = lateGroup ? Number.POSITIVE_INFINITY : WINDOW;
    this.#ledger = new MessageLedger({ name: route.group, isOrdered: flow.isOrdered, bodyBytes, window, onProblem });
  }

  /** Creates the route, passes the messages, and removes the route. Reports a stall as a problem, and never rejects. */
  async run(): Promise<void> {
    const { flow, route, lateGroup, onProblem } = this.#options;
    const late: Route = { ...route, group: `${route.group}-late`, copyOf: route.group };
    try {
      await this.#repeat("create", () => flow.create(route));
      if (lateGroup) {
        await this.#repeat("create", () => flow.create(late));
        await (await this.#openReceiver(late, this.#ledger)).close();
      }
      await this.#receive(route, this.#ledger, () => this.#send());
      if (lateGroup) {
        const ledger = this.#ledger.again({ ...lateGroup, onProblem: (text) => onProblem(`${text} (read again)`) });
        await this.#receive(late, ledger, async () => {});
      }
      await this.#repeat("remove", () => flow.remove(route));
    } catch (thrown) {
      onProblem(`${route.group}: ${thrown}`);
    }
  }

  /** Opens a receiver, runs `send`, and resolves when each acknowledged message has arrived or is reported as lost. */
  async #receive(route: Route, ledger: MessageLedger, send: () => Promise<void>): Promise<void> {
    let receiver = await this.#openReceiver(route, ledger);
    let isSending = true;
    const sending = send().finally(() => (isSending = false));
    const receive = async (): Promise<void> => {
      let missing = { number: ledger.oldestMissing, sinceMs: performance.now() };
      for (; isSending || ledger.oldestMissing !== undefined; await sleep(POLL_MS)) {
        if (receiver.hasEnded) {
          await receiver.close();
          receiver = await this.#openReceiver(route, ledger);
        }
        const number = ledger.oldestMissing;
        if (number !== missing.number) missing = { number, sinceMs: performance.now() };
        else if (performance.now() - missing.sinceMs > timing.stallMs) ledger.reportMissing();
      }
      await receiver.close();
    };
    await Promise.all([sending, receive()]);
  }

  async #send(): Promise<void> {
    const { flow, route, tally, continues, pauseMs } = this.#options;
    let sender: Sender | undefined;
    for (let acknowledged = 0; continues(acknowledged); acknowledged++) {
      const startMs = performance.now();
      await this.#persist("send", async () => {
        sender ??= await this.#open(flow.openSender(route));
        const { number, key, body } = this.#ledger.add();
        try {
          await inTime(sender.send(key, body));
        } catch (thrown) {
          await this.#close(sender);
          sender = undefined;
          throw thrown;
        }
        this.#ledger.acknowledge(number);
      });
      tally.acknowledged += 1;
      tally.longestSendMs = Math.max(tally.longestSendMs, performance.now() - startMs);
      await sleep(pauseMs);
    }
    if (sender !== undefined) await this.#close(sender);
  }

  async #openReceiver(route: Route, ledger: MessageLedger): Promise<Client & { readonly hasEnded: boolean }> {
    const { flow, tally } = this.#options;
    const open = () => flow.openReceiver(route, (delivery) => (tally.repeated += Number(ledger.receive(delivery))));
    const receiver = await this.#persist("open a receiver", () => this.#open(open()));
    let isClosed = false;
    const close = (): Promise<void> => {
      isClosed = true;
      return this.#close(receiver);
    };
    const state = { hasEnded: false, close };
    const onEnd = (reason: unknown): void => {
      state.hasEnded = true;
      if (!isClosed) this.#noteError("receive", reason ?? "closed");
    };
    receiver.ended.then(onEnd, onEnd);
    return state;
  }

  /** A client that opens too late is closed, because it would take messages from its successor. */
  async #open<Opened extends Client>(opening: Promise<Opened>): Promise<Opened> {
    try {
      return await inTime(opening);
    } catch (thrown) {
      opening.then((client) => this.#close(client)).catch(() => {});
      throw thrown;
    }
  }

  async #close(client: Client): Promise<void> {
    await inTime(client.close()).catch((thrown) => this.#noteError("close", thrown));
  }

  #repeat(what: string, call: () => Promise<unknown>): Promise<unknown> {
    return this.#persist(what, () => inTime(call()));
  }

  /** Repeats an attempt until it succeeds. @throws Error after `timing.stallMs` */
  async #persist<Result>(what: string, attempt: () => Promise<Result>): Promise<Result> {
    for (const endMs = performance.now() + timing.stallMs; ; await sleep(RETRY_MS)) {
      try {
        return await attempt();
      } catch (thrown) {
        this.#noteError(what, thrown);
        if (performance.now() > endMs) throw new Error(`could not ${what} for ${timing.stallMs / 1_000} s: ${thrown}`);
      }
    }
  }

  #noteError(what: string, thrown: unknown): void {
    const { route, tally, onError } = this.#options;
    tally.errors += 1;
    onError(`${route.group}: ${what}: ${thrown}`);
  }
}

function inTime<Result>(call: Promise<Result>): Promise<Result> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new Error(`no answer within ${timing.callMs / 1_000} s`)), timing.callMs);
    void call.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}
