import type { Claim, HeldNames } from "../relay/notes.ts";

interface Holder {
  readonly names: Set<string>;
  sequence: number;
  endMs: number;
}

/**
 * The names that the controller of one term knows to be granted. Holders are processes, so a late claim of an ended one
 * cannot replace its successor's.
 */
export class GrantTable {
  readonly #holders = new Map<string, Holder>();
  readonly #byName = new Map<string, Holder>();

  isGranted(key: string): boolean {
    return this.#byName.has(key);
  }

  expire(nowMs: number): void {
    for (const [start, holder] of this.#holders) {
      if (nowMs < holder.endMs) continue;
      this.#release(holder, holder.names);
      this.#holders.delete(start);
    }
  }

  /** Adds the names that a broker has reported, unless it has sent a claim itself. */
  adopt({ start, sequence, held }: HeldNames, endMs: number): void {
    if (!this.#holders.has(start)) this.renew({ start, sequence, names: { held }, wanted: [] }, endMs);
  }

  /** Returns the held names that belong to another holder; undefined if the claim is out of order. */
  renew({ start, sequence, names }: Claim, endMs: number): string[] | undefined {
    const known = this.#holders.get(start);
    if ("held" in names ? known !== undefined && sequence <= known.sequence : known?.sequence !== sequence - 1)
      return undefined;
    const holder = known ?? { names: new Set(), sequence, endMs };
    this.#holders.set(start, holder);
    holder.sequence = sequence;
    holder.endMs = endMs;
    this.#release(holder, "held" in names ? holder.names : names.released);
    return "held" in names ? names.held.filter((key) => !this.grant(start, key)) : [];
  }

  /** Returns false if another holder has the name. The holder must have been renewed. */
  grant(start: string, key: string): boolean {
    const holder = this.#holders.get(start) as Holder;
    if ((this.#byName.get(key) ?? holder) !== holder) return false;
    this.#byName.set(key, holder);
    holder.names.add(key);
    return true;
  }

  #release(holder: Holder, keys: Iterable<string>): void {
    for (const key of keys) if (holder.names.delete(key)) this.#byName.delete(key);
  }
}
