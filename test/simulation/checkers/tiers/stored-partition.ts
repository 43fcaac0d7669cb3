import { endOffsetOf, type Frame } from "../../../../src/base/records/frame.ts";
import { decodeFrames } from "../../../../src/base/records/frame-codec.ts";
import type { PartitionState } from "../../../../src/core/broker/partition/partition-state.ts";
import type { Manifest } from "../../../../src/core/broker/tiers/objects/manifest.ts";
import {
  compareWrites,
  copiesOf,
  keyOf,
  manifestFolder,
  type ObjectName,
  parseName,
} from "../../../../src/core/broker/tiers/objects/object-names.ts";
import type { StoredPart } from "../../../../src/core/broker/tiers/state/stored-part.ts";
import { TierState } from "../../../../src/core/broker/tiers/state/tier-state.ts";
import { tierLimits } from "../../../../src/core/broker/tiers/tiers-port.ts";
import type { Problem } from "../violation.ts";

const describe = ({ index, term, kind, baseOffset, batch }: Frame): string =>
  `entry ${index}/${term} of kind ${kind} at offset ${baseOffset} with checksum ${batch.recordCount > 0 ? batch.crc32 : 0}`;

/** The committed log of one partition, compared with the objects in the store. */
export class StoredPartition {
  readonly #folder: string;
  readonly #objects: ReadonlyMap<string, Buffer>;
  /** By log index. State machines do not get the entries of consensus. */
  readonly #entries: ({ readonly text: string; readonly endOffset: number } | undefined)[] = [];
  readonly #compared = new Set<string>();
  readonly #pages = new WeakMap<Buffer, readonly StoredPart[]>();
  #state: Pick<TierState, "parts" | "published" | "version" | "damaged"> = new TierState();
  #needs = { offset: 0, index: Number.POSITIVE_INFINITY };
  /**
   * The highest log start of any replica. Each may become the leader, so the store must have what any of them lacks.
   */
  #droppedThrough = 0;

  constructor(folder: string, objects: ReadonlyMap<string, Buffer>) {
    this.#folder = folder;
    this.#objects = objects;
  }

  /** The keys that the state names, also through pages. */
  get keys(): string[] {
    const { parts, published } = this.#state;
    return [...this.#keysOf(parts), ...(published === undefined ? [] : [keyOf(this.#folder, published.name)])];
  }

  get endOffset(): number {
    return this.#entries.at(-1)?.endOffset ?? 0;
  }

  /** Follows the first replica that applies each entry. */
  applied(frame: Frame, machine: PartitionState): Problem | undefined {
    if (frame.index < this.#entries.length) return undefined;
    this.#entries[frame.index] = { text: describe(frame), endOffset: endOffsetOf(frame) };
    this.#needs = { offset: machine.firstBatchOffset(), index: machine.oldestNeededIndex() };
    const before = this.#state;
    this.#state = { ...(machine.find(TierState) ?? before) };
    if (this.#state.version === before.version && this.#state.published?.name === before.published?.name)
      return undefined;
    return this.#missing("the state", this.keys) ?? this.#wrongEntry() ?? this.#lostEntry();
  }

  dropped(through: number): Problem | undefined {
    if (through <= this.#droppedThrough) return undefined;
    this.#droppedThrough = through;
    return this.#lostEntry();
  }

  storeChanged(): Problem | undefined {
    const prefix = `${manifestFolder(this.#folder)}/`;
    const idOf = (key: string): ObjectName => parseName(key.slice(prefix.length)) as ObjectName;
    const [newest = ""] = [...this.#objects.keys()]
      .filter((key) => key.startsWith(prefix))
      .sort((a, b) => compareWrites(idOf(b), idOf(a)));
    const text = this.#objects.get(newest)?.toString().split("\n")[1];
    const parts = text === undefined ? [] : (JSON.parse(text) as Manifest).parts;
    return this.#missing("the state", this.keys) ?? this.#missing("the newest manifest", this.#keysOf(parts));
  }

  /**
   * Returns the work that the leader has left.
   *
   * @param wantedTo the offset before which the store must have all retained records
   */
  whyBehind(wantedTo: number): string | undefined {
    const { parts, published, version, damaged } = this.#state;
    const storedTo = Math.max(parts.at(-1)?.endOffset ?? 0, this.#needs.offset);
    if (storedTo < wantedTo) return `the store ends at offset ${storedTo}, not ${wantedTo}`;
    if (version !== (published?.version ?? 0)) return "the manifest is outdated";
    if (damaged.length > 0) return `${damaged[0]?.name} counts as damaged`;
    const [oldest] = this.#logObjects();
    return oldest !== undefined && oldest.last < this.#firstNeeded() && oldest.endOffset <= this.#needs.offset
      ? `${oldest.name} has expired`
      : undefined;
  }

  /**
   * Each level has less than a page of parts at either end of the history. Failed requests may delay pages, so this
   * holds only after the faults.
   */
  whyLarge(): string | undefined {
    const { pageParts, oldestParts } = tierLimits;
    const levels = 1 + Math.floor(Math.log(Math.max(1, this.#compared.size)) / Math.log(pageParts));
    const { length } = this.#state.parts;
    return length > oldestParts + 2 * levels * (pageParts - 1)
      ? `${length} parts after ${this.#compared.size} uploads`
      : undefined;
  }

  #missing(namer: string, keys: readonly string[]): Problem | undefined {
    const key = keys.find((each) => !this.#objects.has(each));
    return key === undefined
      ? undefined
      : { invariant: `${namer} names only existing objects`, expected: key, actual: "the store does not have it" };
  }

  #wrongEntry(): Problem | undefined {
    for (const { name, first, last, bytes } of this.#logObjects()) {
      if (this.#compared.has(name)) continue;
      this.#compared.add(name);
      const texts = decodeFrames((this.#objects.get(keyOf(this.#folder, name)) as Buffer).subarray(0, bytes)).map(
        describe,
      );
      for (let index = first; index <= last; index++) {
        const [expected, found] = [this.#entries[index]?.text ?? `entry ${index}/`, texts[index - first] ?? "nothing"];
        if (!found.startsWith(expected))
          return { invariant: "an object has the committed entries", expected, actual: `${found} in ${name}` };
      }
    }
    return undefined;
  }

  /** Entries without records count too, because readers go from one log index to the next. */
  #lostEntry(): Problem | undefined {
    let next = this.#firstNeeded();
    for (const { first, last } of this.#logObjects()) if (first <= next) next = Math.max(next, last + 1);
    if (next > Math.max(this.#droppedThrough, this.#state.parts.at(-1)?.last ?? 0)) return undefined;
    const stored = this.#state.parts.map(({ first, last }) => `${first}-${last}`).join(", ") || "nothing";
    const actual = `a log starts after entry ${this.#droppedThrough}, and the store has ${stored}`;
    return {
      invariant: "every retained entry is in some tier",
      expected: this.#entries[next]?.text ?? `entry ${next}`,
      actual,
    };
  }

  #firstNeeded(): number {
    const { offset, index } = this.#needs;
    const batch = this.#entries.findIndex((entry) => entry !== undefined && entry.endOffset > offset);
    return batch < 0 ? index : Math.min(batch, index);
  }

  #logObjects(): StoredPart[] {
    return this.#unfolded(this.#state.parts).filter(({ level }) => level === 0);
  }

  #keysOf(parts: readonly StoredPart[]): string[] {
    return this.#unfolded(parts).flatMap((part) => copiesOf(part).map((name) => keyOf(this.#folder, name)));
  }

  /** Returns the parts, each page followed by its content. */
  #unfolded(parts: readonly StoredPart[], all: StoredPart[] = []): StoredPart[] {
    for (const part of parts) {
      all.push(part);
      const page = part.level === 0 ? undefined : this.#objects.get(keyOf(this.#folder, part.name));
      if (page === undefined) continue;
      if (!this.#pages.has(page)) this.#pages.set(page, JSON.parse(page.toString()));
      this.#unfolded(this.#pages.get(page) ?? [], all);
    }
    return all;
  }
}
