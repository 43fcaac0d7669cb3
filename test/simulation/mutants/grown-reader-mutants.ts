import { inMix, leftTo, type Mutant, mutantsOf } from "./mutant.ts";

const mutant = mutantsOf("growth");

const CHILDREN = "core/broker/groups/waiting-children.ts";
const DISTANCE = "core/broker/read/fence-distance.ts";
const FEED = "client/table/table-feed.ts";
const CATCH_UP = "client/table/catch-up.ts";
const FOLLOW = "server/routing/streams/follow/topic-reader.ts";

/** Breaks the rule that a child is delivered only after the fences of its ancestors. */
export const grownReaderMutants: readonly Mutant[] = [
  mutant("a waiting child gets an owner", [CHILDREN, "ancestors.length > 0", "false"]),
  inMix(
    ["producer", "commit before", "growth"],
    mutant("a child starts while its parent handles records that were committed ahead", [
      CHILDREN,
      "this.#commitsAhead !== false",
      "false",
    ]),
  ),
  mutant("a reader holds no child", ["client/read/reader.ts", "keepsKeyOrder: true", "keepsKeyOrder: false"]),
  ...[
    mutant("a group passes a fence one record early", [DISTANCE, "next >= fence", "next >= fence - 1"]),
    mutant("aborted records hold a child", [DISTANCE, "abortedOffsets(replica).nextGap(", "("]),
    mutant("compacted records hold a child", [DISTANCE, "next < Math.min(fence,", "0 > Math.min(fence,"]),
    mutant("a child is released before its fence is recorded", [
      "server/routing/find-waits.ts",
      "fence ?? Number.POSITIVE_INFINITY",
      "fence ?? 0",
    ]),
    mutant("a new coordinator takes children from their owners", [CHILDREN, "|| isOwned(id) ||", "||"]),
    mutant("a commit ahead reaches a fence", ["client/consume/partition-processor.ts", "batchEnd - 1", "batchEnd"]),
  ].map((each) => leftTo("test/client/consume/grown-topics.slow.test.ts", each)),
  ...[
    mutant("a child's record leaves the row before the fence", [
      "client/table/apply-record.ts",
      "ancestors.length === 0",
      "true",
    ]),
    mutant("a table writes a tombstone behind a fence", [
      "client/table/table.ts",
      "!isBeforeFence(row, ancestors)",
      "true",
    ]),
  ].map((each) => leftTo("test/client/read/grown-topics.slow.test.ts", each)),
  ...[
    mutant("a table reads a child again without its ancestors", [FEED, "[root, ...descendants]", "[partition]"]),
    mutant("a table keeps its end offsets across a fence", [CATCH_UP, "feed.fencesReached() > fencesReached", "false"]),
    mutant("a table trusts a child that it finds late", [FEED, "this.now(), ancestors", "this.now()"]),
    mutant("a table trusts a former leader of a parent", [CATCH_UP, "progress.hasGap", "false"]),
  ].map((each) => leftTo("test/client/table/table.test.ts", each)),
  leftTo(
    "test/client/read/offset-lookup.test.ts",
    mutant("a parent's end is found before its child's", [
      "client/read/offset-lookup.ts",
      "children.length > 0",
      "false",
    ]),
  ),
  ...[
    mutant("Follow holds no child", [FOLLOW, "this.#held.hold(partition)", "void 0"]),
    mutant("Follow misses the recording of a fence", [FOLLOW, "if (this.#held.isEmpty)", "if (true)"]),
  ].map((each) => leftTo("test/server/routing/streams/follow.test.ts", each)),
];
