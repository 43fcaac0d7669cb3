import { leftTo, type Mutant, mutantsOf } from "./mutant.ts";

const mutant = mutantsOf("tiers");

const APPLIED = "core/replica/applied-state.ts";
const ROUNDS = "core/broker/tiers/upload/uploads.ts";
const WRITER = "core/broker/tiers/upload/term-writer.ts";
const ORPHANS = "core/broker/tiers/upload/collect-orphans.ts";
const REPLICA = "core/broker/tiers/upload/tiered-replica.ts";
const PUT = "store.put(keyOf(this.folder, nameOf(named)), content)";

const inScenario = (file: string, ...mistake: Parameters<typeof mutant>): Mutant =>
  leftTo(`test/simulation/scenarios/tier-${file}.slow.test.ts`, mutant(...mistake));

/** The numbers are those of the invariants in src/core/broker/tiers/README.md. */
export const tierMutants: readonly Mutant[] = [
  // 1. A needed entry is in some tier.
  mutant("an object enters the state although its upload has failed", [WRITER, PUT, `${PUT}.catch(() => {})`]),
  mutant("local retention does not wait for the upload", [
    APPLIED,
    "Math.min(through, stored)",
    "Math.min(through, this.appliedIndex)",
  ]),
  inScenario("faults", "segments without records are dropped before their upload", [
    APPLIED,
    "this.#snapshots.cutBefore(start,",
    "this.#snapshots.cutBefore(Math.max(start, this.#options.log.startOffset),",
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
  inScenario("forks", "a copy of a cluster takes newer objects for orphans", [
    "core/broker/tiers/upload/tier-leader.ts",
    "this.#forkCheck.run()",
    "true",
  ]),
  inScenario("forks", "a copy of a cluster deletes without a roll call", [
    WRITER,
    "this.services.claim.checkAlone()",
    "undefined",
  ]),
  mutant("orphans stay in the store", [ORPHANS, "writer.delete(name)", "undefined"]),
  mutant("the objects of a deleted topic stay in the store", [
    "core/broker/tiers/owner/topic-purge.ts",
    "this.#empty(topicId, folder)",
    "0",
  ]),
  // 4. Retention may overtake a round.
  inScenario("uploads", "uploads insist on entries that retention has deleted", [
    ROUNDS,
    "this.#firstToUpload(capture)",
    "(state.storedThrough() + 1)",
  ]),
  // 5. Nothing local waits for the store, and nothing is deleted to make room.
  inScenario(
    "faults",
    "a full disk drops segments that are not uploaded",
    [
      REPLICA,
      "Math.min(expired, checked, ...damaged.map(({ first }) => first - 1))",
      "isDiskLow ? 1e9 : Math.min(expired, checked)",
    ],
    [APPLIED, "Math.min(through, stored)", "through === 1e9 ? this.appliedIndex : Math.min(through, stored)"],
  ),
  inScenario("reads", "the description of a queue group waits for the store", [
    "core/broker/tiers/state/stored-time.ts",
    "parts.length === 0",
    "true",
  ]),
  // 6. Damage is reported and repaired.
  inScenario("uploads", "the leader reads an object back without its checksum", [
    "core/broker/tiers/upload/repair.ts",
    "crc32(content) === part.crc32",
    "true",
  ]),
  inScenario("reads", "a reader does not report damage to the leader", [
    "core/broker/tiers/read/history.ts",
    "this.#parts.suspect(this.#replica, thrown.part)",
    "undefined",
  ]),
  inScenario("faults", "a repair relies on aborts that the state has forgotten", [
    "core/broker/tiers/upload/aborted-among.ts",
    "baseOffset < knownFrom",
    "false",
  ]),
  inScenario("faults", "a page counts as damaged after it was opened", [
    "core/broker/tiers/state/tier-state.ts",
    "part.first > first",
    "part.last >= first",
  ]),
  // 7. The state stays small.
  mutant("old objects never move into pages", [ROUNDS, "at >= oldestParts", "false"]),
];
