import { sumOf } from "../../../../base/algorithms/sum-of.ts";
import { countdown } from "../../../../base/call-context.ts";
import { QuireError } from "../../../../base/errors.ts";
import type { ReplicaSetId } from "../../../../base/ids.ts";
import { KIB } from "../../../../base/limits.ts";
import type { StoredMessage } from "../../model/message.ts";
import { hasWildcard } from "../../model/names.ts";
import { type Grant, grantedQos } from "../../model/subscription.ts";
import { mqttOf } from "../../state/mappings/mqtt-mappings.ts";
import type { Cut, Scan, ScanProgress } from "../../state/sessions/steps.ts";
import type { RetainedPage } from "../retained-port.ts";
import { expected } from "../retrying.ts";
import { Outgoing } from "./outgoing.ts";
import { retainedPage } from "./retained-page.ts";
import type { Sender } from "./sender.ts";
import type { SessionParts } from "./session-parts.ts";

export interface OwedScan {
  scan: Scan;
  readonly grant: Grant;
  /** Where this broker's feed began for the subscription, which can be before the coordinator's cut. */
  readonly liveCut: Cut;
}

const PAGE_MESSAGES = 256;
/**
 * A hub has a scan for each of its names, and each page costs a round trip. A round therefore grows to this many scans
 * while their pages are small. At most one of them has wildcards, and the others find one message each.
 */
const ROUND_SCANS = 256;
const ROUND_BYTES = 128 * KIB;
/** Up to this many scans run one after the other. */
const SERIAL_SCANS = 64;
/** Once live messages have waited this long, further subscriptions wait for them. */
const HOLD_MS = 200;
/** That wait ends when no round has begun for this long. */
const STALLED_MS = 2_000;

/**
 * Sends the retained messages of new subscriptions, one round of pages at a time. Live messages wait meanwhile, so that
 * no name goes back to an older value.
 */
export class RetainedScans {
  readonly #session: SessionParts;
  readonly #sender: Sender;
  /** By filter. Undefined while there is none. */
  #owed: Map<string, OwedScan> | undefined;
  /** The present run, until a SUBSCRIBE has waited for it. */
  #running: { readonly remainingMs: () => number; readonly ended: Promise<void> } | undefined;
  #rounds = 0;

  constructor(session: SessionParts, sender: Sender) {
    this.#session = session;
    this.#sender = sender;
  }

  /** Replaces an unfinished scan of the same filter. */
  add(owed: OwedScan): void {
    if (owed.scan.cut.length === 0 || this.#owed?.set(owed.scan.filter, owed) !== undefined) return;
    this.#owed = new Map([[owed.scan.filter, owed]]);
    const ended = this.#run(this.#owed).catch((thrown: unknown) => this.#session.end(expected(thrown)));
    this.#running = { remainingMs: countdown(this.#session.host.routing.clock, HOLD_MS), ended };
  }

  /**
   * Call it before a SUBSCRIBE. A hub that keeps subscribing would otherwise hold its live messages back until it ends.
   * Stalled scans end the wait, because a client may acknowledge nothing before its SUBACK.
   */
  giveWay(): Promise<void> | undefined {
    const running = this.#running;
    if (running === undefined || running.remainingMs() > 0) return undefined;
    this.#running = undefined;
    return new Promise((resolve) => {
      let rounds = this.#rounds;
      const timer = this.#session.host.routing.clock.every(STALLED_MS, () => {
        if (rounds === this.#rounds) resolve(timer.cancel());
        rounds = this.#rounds;
      });
      void running.ended.then(() => this.#sender.turn()).then(() => resolve(timer.cancel()));
    });
  }

  delete(filter: string): void {
    this.#owed?.delete(filter);
  }

  async #run(all: ReadonlyMap<string, OwedScan>): Promise<void> {
    this.#sender.hold();
    // A new iterator would pass all deleted entries again, and this one also visits those that are added later.
    const filters = all.keys();
    let [round, width]: [OwedScan[], number] = [[], 1];
    while (all.size > 0) {
      await this.#sender.turn();
      if (this.#session.hasEnded) return;
      this.#rounds += 1;
      const open = new Set(round.map(({ scan }) => scan.filter).filter((filter) => all.has(filter)));
      for (let isWide = [...open].some(hasWildcard); !isWide && open.size < Math.min(width, all.size);) {
        const filter = filters.next().value as string;
        open.add(filter);
        isWide = hasWildcard(filter);
      }
      round = Array.from(open, (filter) => all.get(filter) as OwedScan);
      const bytes = await this.#sendPages(round);
      if (bytes >= ROUND_BYTES) width = Math.ceil(width / 4);
      else if (width > 1 || all.size > SERIAL_SCANS) width = Math.min(4 * width, ROUND_SCANS);
    }
    [this.#owed, this.#running] = [undefined, undefined];
    this.#sender.resume();
  }

  /** Sends the next page of each scan, and returns the size of their payloads. */
  async #sendPages(round: readonly OwedScan[]): Promise<number> {
    const read = await Promise.all(round.map(async (owed) => ({ owed, ...(await this.#nextPage(owed.scan)) })));
    const pages = read.filter(
      ({ owed, source, page }) =>
        this.#owed?.get(owed.scan.filter) === owed &&
        !this.#session.hasEnded &&
        // A page without progress is asked for again in the next round.
        (page.messages.length > 0 || page.next !== owed.scan.after || source !== owed.scan.cut[0]?.[0]),
    );
    const messages = pages.flatMap(({ page }) => page.messages);
    if (this.#session.isStored) {
      this.#sender.page = messages;
      await Promise.all(pages.map(({ owed, source, page }) => this.#bind(owed, source, page)));
      this.#sender.page = undefined;
    } else {
      for (const { owed, source, page } of pages)
        this.#send(owed, source, page.messages, { ...owed.scan, ...this.#progress(owed.scan, source, page.next) });
    }
    return sumOf(messages, ({ payload }) => payload.length);
  }

  /** Passes the sources that have no match. */
  async #nextPage({
    filter,
    cut,
    after,
    mappingsVersion,
  }: Scan): Promise<{ source: ReplicaSetId; page: RetainedPage }> {
    const { view, mqtt } = this.#session.host.routing;
    const { mappings } = mqtt;
    // The scan may have begun on a broker with newer mappings.
    if (mqttOf(view).version < mappingsVersion || cut.some(([id]) => view.partitionOf(id) === undefined))
      await mappings.catchUp();
    const sources = new Map(mappings.sourcesOf(filter).map((source) => [source.id, source]));
    for (const [at, [id, before]] of cut.entries()) {
      const source = sources.get(id);
      const page =
        source &&
        (await retainedPage(this.#session, {
          source,
          filter,
          before,
          after: at === 0 ? after : "",
          countMax: PAGE_MESSAGES,
        }));
      if (page !== undefined && (page.messages.length > 0 || page.next !== undefined)) return { source: id, page };
    }
    return { source: cut.at(-1)?.[0] as ReplicaSetId, page: { messages: [], next: undefined } };
  }

  /**
   * New mappings may have moved a message past the scan. A further pass then finds the moved ones, which have negative
   * offsets.
   */
  #progress({ filter, cut, mappingsVersion }: Scan, source: ReplicaSetId, next: string | undefined): ScanProgress {
    const { view, mqtt } = this.#session.host.routing;
    const left = cut.slice(cut.findIndex(([id]) => id === source) + (next === undefined ? 1 : 0));
    if (left.length > 0 || mqttOf(view).version <= mappingsVersion)
      return { cut: left, after: next ?? "", mappingsVersion };
    return {
      cut: mqtt.mappings.sourcesOf(filter).map(({ id }) => [id, 0]),
      after: "",
      mappingsVersion: mqttOf(view).version,
    };
  }

  /** The progress is committed first, so the next connection repeats no message with QoS 0 and misses no other. */
  #bind(owed: OwedScan, source: ReplicaSetId, { messages, next }: RetainedPage): Promise<void> {
    const { line, connectionId } = this.#session;
    const needsId = ({ qos }: StoredMessage): boolean => qos > 0 && grantedQos(owed.grant) > 0;
    const liveFrom = owed.liveCut.find(([id]) => id === source)?.[1] ?? Number.POSITIVE_INFINITY;
    const found = messages.filter(needsId).map(({ name, offset }) => [name, offset] as const);
    const rest = messages.filter((message) => !needsId(message) && (message.qos > 0 || message.offset < liveFrom));
    // The last step of a scan releases the backlog, which must follow the messages that the host sends.
    const isLastWithRest = next === undefined && rest.length > 0;
    const request = {
      kind: "page",
      filter: owed.scan.filter,
      scan: owed.scan.serial,
      source,
      found,
      rest: this.#progress(owed.scan, source, isLastWithRest ? messages.at(-1)?.name : next),
    } as const;
    return new Promise((resolve, reject) => {
      line.ask(connectionId, request, (scan) => {
        if (scan instanceof QuireError) reject(scan);
        else resolve(this.#send(owed, source, rest, scan));
      });
    });
  }

  #send(owed: OwedScan, source: ReplicaSetId, messages: readonly StoredMessage[], rest: Scan | null): void {
    const { filter } = owed.scan;
    if (this.#owed?.get(filter) !== owed) return;
    for (const message of messages)
      this.#sender.add(
        Object.assign(new Outgoing(source, message.offset, [owed.grant]), { message, isRetained: true }),
      );
    if (rest === null || rest.cut.length === 0) this.delete(filter);
    else owed.scan = rest;
  }
}
