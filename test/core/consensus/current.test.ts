import assert from "node:assert/strict";
import { test } from "node:test";
import { logIndex, term } from "../../../src/base/ids.ts";
import { type Core, createCore } from "../../../src/core/consensus/core.ts";
import { EntryKind, type Message } from "../../../src/core/consensus/types.ts";
import { member } from "./model-node.ts";

const LEADER = member(1);
const at = (index: number, inTerm: number) => ({ index: logIndex(index), term: term(inTerm) });

/**
 * Replica 2 of 3 after a restart, with entries of term 1 through `lastIndex`. It knows only the first one as committed.
 */
function restarted(lastIndex: number): Core<string> {
  return createCore<string>(
    {
      replicaId: member(2).replicaId,
      hardState: { term: term(1), votedFor: null },
      logStart: at(0, 0),
      lastIndex: logIndex(lastIndex),
      termRuns: [{ term: term(1), first: logIndex(1) }],
      commitIndex: logIndex(1),
      configurations: [
        { index: logIndex(0), configuration: { voters: [1, 2, 3].map(member), learners: [], w: 2, r: 2 } },
      ],
    },
    {
      heartbeatTicks: 1,
      electionTicks: 10,
      suspicionTicks: 3,
      quiesceTicks: 20,
      quiesceTicksMin: 20,
      inflightMessagesMax: 4,
      inflightBytesMax: 10_000,
      random: () => 0,
    },
  );
}

/** The leader sends entries of the given terms that follow `previous`. */
function append(
  core: Core<string>,
  previous: [index: number, term: number],
  terms: readonly number[],
  commit: number,
  inTerm: number,
): void {
  const entries = terms.map((each, place) => ({
    ...at(previous[0] + 1 + place, each),
    kind: EntryKind.noOp,
    payload: "",
  }));
  const message: Message<string> = {
    kind: "append",
    term: term(inTerm),
    previous: at(...previous),
    commit: logIndex(commit),
    entries,
    round: 1,
  };
  core.step({ kind: "message", from: LEADER, message });
}

test("a restarted follower is current once it has committed all that its leader reports as committed", () => {
  const core = restarted(3);
  assert.equal(core.current, false, "it has no leader yet");
  append(core, [5, 1], [], 5, 1);
  assert.equal(core.current, false, "it lacks entries that are committed");
  append(core, [3, 1], [1], 6, 1);
  assert.equal(core.commitIndex, 4);
  assert.equal(core.current, false, "it still lacks two of them");
  append(core, [4, 1], [1, 1], 6, 1);
  assert.equal(core.current, true);
});

test("a follower of a new leader is current only after the leader has committed an entry of its own term", () => {
  const core = restarted(3);
  append(core, [3, 1], [2], 1, 2);
  assert.equal(
    core.current,
    false,
    "the leader knows of one committed entry, but its predecessor may have committed three",
  );
  core.step({
    kind: "message",
    from: LEADER,
    message: { kind: "heartbeat", term: term(2), commit: logIndex(4), round: 2, quiesce: false },
  });
  assert.equal(core.current, true);
  append(core, [5, 3], [], 5, 3);
  assert.equal(core.current, false, "the next leader has committed no entry of its term yet");
});
