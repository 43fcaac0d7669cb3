import { StoreFailures } from "../../../../base/store-failures.ts";
import { copiesOf } from "../objects/object-names.ts";
import type { StoredPart } from "../state/stored-part.ts";
import type { TermWriter } from "./term-writer.ts";

/** Further objects are left to the search for orphans. */
const GARBAGE_MAX = 1_024;
const DELETIONS_AT_ONCE = 8;

/** The objects that the state has dropped during one term, until they are deleted. */
export class Garbage {
  /** The newest manifest may still name these. */
  #held: StoredPart[] = [];
  readonly #released = new Set<string>();

  get hasRoom(): boolean {
    return this.#held.length + this.#released.size < GARBAGE_MAX;
  }

  get isDue(): boolean {
    return this.#released.size > 0;
  }

  hold(parts: readonly StoredPart[]): void {
    if (this.hasRoom) this.#held.push(...parts);
  }

  /** Call this when a new manifest shows the state. */
  published(formerManifest: string | undefined): void {
    if (formerManifest !== undefined && this.hasRoom) this.#released.add(formerManifest);
    this.release(() => true);
  }

  release(isChosen: (part: StoredPart) => boolean): void {
    for (const name of this.#held.filter(isChosen).flatMap(copiesOf)) this.#released.add(name);
    this.#held = this.#held.filter((part) => !isChosen(part));
  }

  /** An object whose deletion fails moves to the end of the list. @throws QuireError the first failure */
  async deleteReleased(writer: TermWriter): Promise<void> {
    const failures = new StoreFailures();
    const remove = async (name: string): Promise<void> => {
      this.#released.delete(name);
      this.#released.add(name);
      await writer.delete(name);
      this.#released.delete(name);
    };
    for (const names = [...this.#released]; names.length > 0;) {
      await Promise.all(names.splice(0, DELETIONS_AT_ONCE).map((name) => failures.attempt(() => remove(name))));
    }
    failures.throwFirst();
  }
}
