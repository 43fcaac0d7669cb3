import { QuireError } from "../../../../base/errors.js";
import type { ReplicaSetId } from "../../../../base/ids.js";
import type { StoredMessage } from "../../model/message.js";
import { type Grant, grantedQos } from "../../model/subscription.js";
import { mqttOf } from "../../state/mappings/mqtt-mappings.js";
import type { Cut, Scan, ScanProgress } from "../../state/sessions/steps.js";
import type { RetainedPage } from "../retained-port.js";
import { expected } from "../retrying.js";
import { Outgoing } from "./outgoing.js";
import { retainedPage } from "./retained-page.js";
import type { Sender } from "./sender.js";
import type { SessionParts } from "./session-parts.js";

export interface OwedScan {
  scan: Scan;
  readonly grant: Grant;
  /** Where this broker's feed began for the subscription, which can be before the coordinator's cut. */
  readonly liveCut: Cut;
}

const PAGE_MESSAGES = 256;

/**
 * Sends the retained messages of new subscriptions, one page at a time. Live messages wait meanwhile, so that no name
 * goes back to an older value.
 */
export class RetainedScans {
  readonly #session: SessionParts;
  readonly #sender: Sender;
  /** By filter. Undefined while there is none. */
  #owed: Map<string, OwedScan> | undefined;

  constructor(session: SessionParts, sender: Sender) {
    this.#session = session;
    this.#sender = sender;
  }

  /** Replaces an unfinished scan of the same filter. */
  add(owed: OwedScan): void {
    if (owed.scan.cut.length === 0 || this.#owed?.set(owed.scan.filter, owed) !== undefined) return;
    this.#owed = new Map([[owed.scan.filter, owed]]);
    this.#run(this.#owed).catch((thrown: unknown) => this.#session.end(expected(thrown)));
  }

  delete(filter: string): void {
    this.#owed?.delete(filter);
  }

  async #run(all: ReadonlyMap<string, OwedScan>): Promise<void> {
    this.#sender.hold();
    for (let [owed] = all.values(); owed !== undefined; [owed] = all.values()) {
      await this.#sender.turn();
      if (this.#session.hasEnded) return;
      const { source, page } = await this.#nextPage(owed.scan);
      if (all.get(owed.scan.filter) !== owed || this.#session.hasEnded) continue;
      if (this.#session.isStored) await this.#bind(owed, source, page);
      else this.#send(owed, source, page.messages, { ...owed.scan, ...this.#progress(owed.scan, source, page.next) });
    }
    this.#owed = undefined;
    this.#sender.resume();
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
    this.#sender.page = messages;
    return new Promise((resolve, reject) => {
      line.ask(connectionId, request, (scan) => {
        this.#sender.page = undefined;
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
