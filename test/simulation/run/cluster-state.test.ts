import assert from "node:assert/strict";
import { test } from "node:test";
import type { LocalReplicaManager } from "../../../src/core/replica/replica-manager.ts";
import { configuration } from "../checkers/replica-set-script.ts";
import { mayHaveHalted } from "./cluster-state.ts";

type Log = "whole" | "torn" | "damaged" | "lost";

/** Returns three brokers with the replicas of a partition that has no leader. */
const brokersWith = (...logs: Log[]): LocalReplicaManager[] =>
  logs.map((kind, at) => {
    const log = { doubt: kind === "whole" ? undefined : { kind }, lastIndex: 0, termAt: () => 0 };
    const replica = { replicaSetId: 1, replicaId: at + 1, log, configuration: configuration(), progressOf: () => {} };
    return { all: () => (kind === "lost" ? [] : [replica]) } as unknown as LocalReplicaManager;
  });

test("only the halts that the manual lists excuse a partition without a leader", () => {
  assert.equal(mayHaveHalted(brokersWith("damaged", "damaged", "whole")), true);
  assert.equal(mayHaveHalted(brokersWith("lost", "torn", "whole")), true);
  assert.equal(mayHaveHalted(brokersWith("torn", "torn", "torn")), false);
  assert.equal(mayHaveHalted(brokersWith("damaged", "torn", "torn")), false);
  assert.equal(mayHaveHalted(brokersWith("lost", "whole", "whole")), false);
});
