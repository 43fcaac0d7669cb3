import assert from "node:assert/strict";
import { test } from "node:test";
import { type LogIndex, logIndex, nodeId, replicaId, term } from "../../../../src/base/ids.ts";
import { handOver, type Leader } from "../../../../src/core/cluster/controller/transfer-leader.ts";
import { frames } from "../../../support/frames.ts";
import { refusal } from "../../../support/refusals.ts";

const member = (id: number) => ({ replicaId: replicaId(id), nodeId: nodeId(id) });

interface Follower {
  readonly match: number | undefined;
  readonly inMemoryFrom: number;
  readonly isLearner?: boolean;
  readonly isInDoubt?: boolean;
}

/**
 * A leader with the entries 11 to 2,000, of which the last ones are in memory. The replica of broker 2 has the entries
 * up to `match`.
 */
function leading({ match, inMemoryFrom, isLearner = false, isInDoubt = false }: Follower) {
  const transfers: number[] = [];
  const leader: Leader = {
    configuration: {
      voters: [member(1), member(2), member(3)],
      w: 2,
      r: 2,
      learners: isLearner ? [{ ...member(9), nodeId: nodeId(2) }] : [],
    },
    matchOf: () => (match === undefined ? undefined : logIndex(match)),
    progressOf: () => ({ match: undefined, probableMatch: logIndex(0), takesSnapshot: false, isInDoubt, votes: true }),
    transfer: async (to) => transfers.push(to) > 0,
    log: {
      lastIndex: logIndex(2_000),
      logStart: { index: logIndex(10), term: term(1) },
      readCached: (from: LogIndex, through: LogIndex) => {
        assert.ok(from > 10, "trimmed entries are not read");
        return from >= inMemoryFrom ? frames(from, through) : undefined;
      },
    },
  };
  return { leader, transfers };
}

test("a voter takes over if it lacks only entries that the leader has in memory", async () => {
  for (const match of [2_000, 1_999, 1_500]) {
    const { leader, transfers } = leading({ match, inMemoryFrom: 1_501 });
    await handOver(leader, nodeId(2), "orders/0");
    assert.deepEqual(transfers, [2]);
  }
  const { leader, transfers } = leading({ match: 2_000, inMemoryFrom: 2_001 });
  await handOver(leader, nodeId(2), "orders/0");
  assert.deepEqual(transfers, [2]);
});

test("a transfer that would hold up producers is refused, with the reason", async () => {
  const refused = async (given: Parameters<typeof leading>[0], why: RegExp, to = 2): Promise<void> => {
    const { leader, transfers } = leading(given);
    const error = await refusal("NOT_READY", () => handOver(leader, nodeId(to), "orders/0"));
    assert.match(error.message, why);
    assert.deepEqual(transfers, []);
  };
  await refused({ match: 1_500, inMemoryFrom: 1_502 }, /500 entries behind, and the leader has them only on disk/);
  await refused({ match: 5, inMemoryFrom: 1 }, /1995 entries behind; the limit is 1000/);
  await refused({ match: undefined, inMemoryFrom: 1 }, /the progress of its replica is unknown/);
  await refused({ match: 2_000, inMemoryFrom: 1, isLearner: true }, /its disk was replaced/);
  await refused({ match: 2_000, inMemoryFrom: 1, isInDoubt: true }, /its log is in doubt/);
  await refused({ match: 2_000, inMemoryFrom: 1 }, /does not vote yet/, 4);
});

test("a transfer is refused if the missing entries were trimmed", async () => {
  const { leader, transfers } = leading({ match: 5, inMemoryFrom: 1 });
  const short: Leader = { ...leader, log: { ...leader.log, lastIndex: logIndex(900) } };
  await refusal("NOT_READY", () => handOver(short, nodeId(2), "orders/0"));
  assert.deepEqual(transfers, []);
});
