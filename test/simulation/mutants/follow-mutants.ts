import { leftTo, type Mutant, mutantsOf } from "./mutant.ts";

const mutant = mutantsOf("streams");
const inFolder = (name: string, file: string, find: string, replace: string): Mutant =>
  mutant(`follow: ${name}`, [`server/routing/streams/follow/${file}.ts`, find, replace]);

const STEPS = "test/simulation/scenarios/follow-steps.slow.test.ts";
const SCENARIOS = "test/simulation/scenarios/follow.slow.test.ts";
const RULES = "test/server/routing/streams/follow.test.ts";
const FEEDS = "test/server/routing/streams/follow-feeds.test.ts";
const STREAM = "test/api/follow-stream.test.ts";
const GRANTS = "test/api/subscribe-grants.test.ts";

const NEXT = 'this.#from = { kind: "offset", offset: read.nextOffset };';

export const followMutants: readonly Mutant[] = [
  leftTo(STEPS, inFolder("a new leader sends the records again", "leader-read", NEXT, "")),
  leftTo(STEPS, inFolder("a new leader begins at its end", "leader-read", NEXT, 'this.#from = { kind: "latest" };')),
  leftTo(
    STEPS,
    inFolder(
      "a lost leader ends the reader",
      "leader-read",
      "topicId !== this.#at.topicId || mayRetryRead(error) || isMissing(error)",
      "false",
    ),
  ),
  leftTo(
    RULES,
    inFolder(
      "a replaced leader keeps its readers",
      "leader-read",
      "if (this.#findLeader() !== this.#leader)",
      "if (false)",
    ),
  ),
  leftTo(
    RULES,
    inFolder("a feed looks up latest again", "feed", '{ kind: "offset", offset: start }', '{ kind: "latest" }'),
  ),
  leftTo(
    RULES,
    inFolder(
      "a leader of another topic with the same name is read",
      "leader-read",
      "if (topicId !== this.#at.topicId)\n",
      "if (false)\n",
    ),
  ),
  leftTo(
    RULES,
    inFolder(
      "the error of another topic with the same name counts",
      "leader-read",
      "topicId !== this.#at.topicId || ",
      "",
    ),
  ),
  leftTo(
    RULES,
    inFolder("a reader outlives its topic", "topic-reader", "topic?.topicId !== this.topicId", "topic === undefined"),
  ),
  leftTo(RULES, inFolder("a trimmed offset is requested for ever", "leader-read", "mayRetryRead(error) ||", "true ||")),
  leftTo(
    RULES,
    inFolder("a withdrawn permission is ignored", "topic-reader", "(refusal) => this.#end(refusal)", "() => {}"),
  ),
  leftTo(
    RULES,
    mutant("follow: a topic is looked up before the permission is checked", [
      "server/routing/streams/follow.ts",
      "await call.require(needed);",
      "",
    ]),
  ),
  leftTo(
    RULES,
    inFolder("quotas are not charged", "topic-reader", "this.#outflow.sent(records, bodyBytesOf(read.batches));", ""),
  ),
  leftTo(
    RULES,
    inFolder("an added partition begins at its end", "topic-reader", '{ kind: "earliest" }', '{ kind: "latest" }'),
  ),
  leftTo(
    SCENARIOS,
    inFolder("aborted records are delivered", "topic-reader", "this.#selection.uncommitted === true", "true"),
  ),
  leftTo(
    SCENARIOS,
    inFolder("a gap does not advance the position", "batch-window", "if (nextOffset > this.#end)", "if (false)"),
  ),
  leftTo(
    SCENARIOS,
    inFolder(
      "a broker that is cut off keeps its clients",
      "leader-read",
      "view.controller === undefined &&",
      "false &&",
    ),
  ),
  leftTo(
    "test/simulation/scenarios/rack-followers.slow.test.ts",
    inFolder(
      "a follower without a link to its leader keeps its clients",
      "leader-read",
      "leaderlessMs >= followLimits.rackCutOffMs",
      "false",
    ),
  ),
  leftTo(
    FEEDS,
    inFolder(
      "each reader has a feed of its own",
      "feeds",
      "position < start ||",
      "feed !== present || position < start ||",
    ),
  ),
  leftTo(FEEDS, inFolder("a slow reader uses a window that has passed it", "feeds", "position < start ||", "")),
  leftTo(FEEDS, inFolder("uncommitted readers share the feeds of others", "feeds", "uncommitted}`", "0}`")),
  leftTo(
    FEEDS,
    inFolder(
      "a feed reads ahead without limit",
      "feed",
      "this.window.bytesAfter(this.#front) + requestedBytes",
      "requestedBytes",
    ),
  ),
  leftTo(
    FEEDS,
    inFolder("the windows of a broker have no limit", "feed-memory", "this.bytes > followLimits.memoryBytes", "false"),
  ),
  leftTo(
    FEEDS,
    inFolder(
      "a slow reader requests all backlogs at once",
      "reader-turns",
      "this.#fetching.size >= followLimits.fetches",
      "false",
    ),
  ),
  leftTo(
    FEEDS,
    inFolder("a stalled partition keeps its place", "reader-turns", "() => this.#endFetch(reader)", "() => {}"),
  ),
  leftTo(FEEDS, inFolder("a feed without readers stays open", "feeds", "feed.close();", "")),
  leftTo(
    FEEDS,
    inFolder("a filter skips what did not fit", "topic-reader", "reader.position = selected.nextOffset;", ""),
  ),
  leftTo(
    STREAM,
    mutant("follow: a divided batch reports its end too early", [
      "api/follow/follow-stream.ts",
      "this.#offsets.set(partition, baseOffset + next);",
      "this.#offsets.set(partition, baseOffset + batch.recordCount);",
    ]),
  ),
  leftTo(
    STREAM,
    mutant("follow: a stream sends to a client that does not read", [
      "api/follow/follow-stream.ts",
      "while (!this.#hasRoom())",
      "while (false)",
    ]),
  ),
  leftTo(
    GRANTS,
    mutant("follow: a read from disk holds up the other partitions of a broker", [
      "api/subscribe-stream.ts",
      "subscription.hasOwnCredit && ",
      "false && ",
    ]),
  ),
];
