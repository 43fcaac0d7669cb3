import { type Mutant, mutantsOf } from "./mutant.ts";

const mutant = mutantsOf("tiers");

const APPLIED = "core/replica/applied-state.ts";
const ROUNDS = "core/broker/tiers/upload/uploads.ts";
const WRITER = "core/broker/tiers/upload/term-writer.ts";
const ORPHANS = "core/broker/tiers/upload/collect-orphans.ts";
const PUT = "store.put(keyOf(this.folder, nameOf(named)), content)";

/** The numbers are those of the invariants in src/core/broker/tiers/README.md. */
export const tierMutants: readonly Mutant[] = [
  // 1. A needed entry is in some tier.
  mutant("an object enters the state although its upload has failed", [WRITER, PUT, `${PUT}.catch(() => {})`]),
  mutant("local retention does not wait for the upload", [
    APPLIED,
    "Math.min(through, stored)",
    "Math.min(through, this.appliedIndex)",
  ]),
  // 2. The log decides.
  mutant(
    "names have neither an end nor a number",
    [WRITER, "this.#writes++", "0"],
    ["core/broker/tiers/objects/object-names.ts", "padded(last)", "padded(first)"],
  ),
  mutant("the search for orphans deletes uploads that began after it", [
    ORPHANS,
    "compareWrites(named, before) >= 0",
    "false",
  ]),
  // 3. Deletion comes last.
  mutant("objects are deleted before the manifest drops them", [
    ROUNDS,
    "this.#drop(needs)",
    "this.#drop(needs).then(() => (this.garbage.release(() => true), this.garbage.deleteReleased(this.#writer)))",
  ]),
  mutant("orphans stay in the store", [ORPHANS, "writer.delete(name)", "undefined"]),
  mutant("the objects of a deleted topic stay in the store", [
    "core/broker/tiers/owner/topic-purge.ts",
    "this.#empty(topicId, folder)",
    "0",
  ]),
  // 7. The state stays small.
  mutant("old objects never move into pages", [ROUNDS, "at >= oldestParts", "false"]),
];
