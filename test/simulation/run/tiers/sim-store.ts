import { QuireError } from "../../../../src/base/errors.ts";
import type { TierStore } from "../../../../src/core/broker/tiers/tiers-port.ts";
import type { RandomStream } from "../../../../src/testing/kernel/random-stream.ts";
import type { SimProcess } from "../../../../src/testing/kernel/sim-process.ts";
import type { World } from "../../kernel/world.ts";
import type { RequestFault, TiersPlan } from "./tiers-plan.ts";

/** The time limit of a request, and the longest delay of a late effect and the longest outage. */
const TIMEOUT_MS = 2_000;
const DELAY_MS_MAX = 10_000;
const KEYS_PER_PAGE = 20;

type Verb = "put" | "get" | "list" | "delete";

interface SimStoreOptions {
  readonly world: World;
  readonly plan: TiersPlan;
  readonly count: (what: string) => void;
  /** Called after a write or a deletion has taken effect. */
  readonly changed: (key: string) => void;
}

interface Caller {
  readonly process: SimProcess;
  readonly stopped: AbortSignal | undefined;
}

/** An object store with all the faults that `TierStore` allows. A request takes effect also if its sender has died. */
export class SimStore {
  /** The contents as they were written, without damage. */
  readonly objects = new Map<string, Buffer>();
  /** The time by which all delayed requests have taken effect. */
  quietMs = 0;
  readonly #options: SimStoreOptions;
  readonly #random: RandomStream;
  /** What reads get instead of an object, until it is written again. */
  readonly #damaged = new Map<string, Buffer | undefined>();
  #hasFaults = false;
  #downUntilMs = 0;

  constructor(options: SimStoreOptions) {
    this.#options = options;
    this.#random = options.world.random("store");
  }

  startFaults(): void {
    const { world, plan } = this.#options;
    this.#hasFaults = true;
    this.#repeat("outages", plan.outageMs, () => {
      this.#downUntilMs = world.nowMs + this.#random.between(0, DELAY_MS_MAX);
    });
    this.#repeat("damaged objects", plan.damageMs, () => this.#damage());
  }

  /** Also restores the damaged objects, as an operator must do with those that no replica can repair. */
  endFaults(): void {
    this.#hasFaults = false;
    this.#damaged.clear();
  }

  /** Like the real stores, it sends no request after `stopped`, when its broker reopens the data folder. */
  open(process: SimProcess, stopped?: AbortSignal): TierStore {
    const caller = { process, stopped };
    return {
      put: (key, content) => {
        const sent = Buffer.from(content);
        return this.#request(caller, "put", key, () => this.#change(key, sent));
      },
      get: (key, range) =>
        this.#request(caller, "get", key, () => {
          const content = (this.#damaged.has(key) ? this.#damaged : this.objects).get(key);
          if (range !== undefined) this.#options.count("reads of history");
          else if (key.endsWith(".page")) this.#options.count("reads of pages");
          return content && Buffer.from(content.subarray(range?.from, range?.to));
        }),
      delete: (key) => this.#request(caller, "delete", key, () => this.#change(key, undefined)),
      pages: (folder) => this.#list(caller, folder),
    };
  }

  async *#list(caller: Caller, folder: string): AsyncIterable<{ key: string }[]> {
    const keys = await this.#request(caller, "list", folder, () =>
      [...this.objects.keys()].filter((key) => folder === "" || key.startsWith(`${folder}/`)),
    );
    const files = keys.map((key) => ({ key, place: this.#random.fraction() })).sort((a, b) => a.place - b.place);
    yield files.splice(0, KEYS_PER_PAGE);
    while (files.length > 0) yield await this.#request(caller, "list", folder, () => files.splice(0, KEYS_PER_PAGE));
  }

  #change(key: string, content: Buffer | undefined): void {
    if (this.#damaged.delete(key) && content !== undefined) this.#options.count("repairs");
    if (content !== undefined) this.objects.set(key, content);
    else if (!this.objects.delete(key)) return;
    this.#options.changed(key);
  }

  #request<Result>({ process, stopped }: Caller, verb: Verb, key: string, carryOut: () => Result): Promise<Result> {
    if (stopped?.aborted) return Promise.reject(new QuireError("STORE_UNAVAILABLE", "the broker is stopping"));
    const { world, plan, count } = this.#options;
    const fault = this.#drawFault();
    const isChange = verb === "put" || verb === "delete";
    const wayMs = (): number =>
      this.#random.between(0, fault === undefined || this.#random.oneIn(2) ? plan.latencyMs : TIMEOUT_MS / 2);
    return new Promise((resolve, reject) => {
      const arrive = (): void => {
        world.log("store", () => `${verb} ${key} of ${process.name} ${fault ?? ""}`);
        if (isChange && !process.isAlive) count("changes by dead brokers");
        const result = carryOut();
        if (fault === undefined || fault === "slow")
          world.after(wayMs(), "store answers", () => resolve(result), process);
      };
      const fail = (): void =>
        reject(new QuireError("STORE_UNAVAILABLE", `cannot ${verb} ${key}: the request is ${fault}`));
      process.performEffect(() => {
        const thereMs = fault === "late" ? this.#random.between(0, DELAY_MS_MAX) : wayMs();
        if (fault !== "refused") world.after(thereMs, "store", arrive);
        if (isChange && this.#hasFaults && plan.killOnceIn !== undefined && this.#random.oneIn(plan.killOnceIn))
          world.after(2 * wayMs(), "fault", () => this.#hasFaults && process.die());
        if (fault === undefined) return;
        count(`${fault} requests`);
        this.quietMs = Math.max(this.quietMs, world.nowMs + thereMs);
        if (fault !== "slow") world.after((fault === "late" ? 0 : thereMs) + wayMs(), "store fails", fail, process);
      });
    });
  }

  #drawFault(): RequestFault | undefined {
    const { world, plan } = this.#options;
    if (!this.#hasFaults) return undefined;
    if (world.nowMs < this.#downUntilMs) return "refused";
    return this.#random.oneIn(plan.faultOnceIn) ? this.#random.pick(plan.requestFaults) : undefined;
  }

  /**
   * Hides an object or a page, cuts it short, or changes one bit. New ones are preferred, because replicas can repair
   * them.
   */
  #damage(): void {
    const candidates = [...this.objects].filter(([key]) => /\.(log|page|page-copy)$/.test(key));
    const [key, content] = this.#random.pick(candidates.slice(this.#random.oneIn(2) ? -3 : 0)) ?? [];
    if (key === undefined || content === undefined) return;
    const at = this.#random.below(content.length);
    const changed = Buffer.from(content).fill(content.readUInt8(at) ^ 1, at, at + 1);
    this.#options.world.note("store", `damages ${key}`);
    this.#damaged.set(key, this.#random.pick([undefined, content.subarray(0, at), changed, changed]));
  }

  #repeat(what: string, meanMs: number | undefined, inject: () => void): void {
    if (meanMs === undefined) return;
    this.#options.world.after(this.#random.between(0, 2 * meanMs), "fault", () => {
      if (!this.#hasFaults) return;
      this.#options.count(what);
      inject();
      this.#repeat(what, meanMs, inject);
    });
  }
}
