import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../src/base/errors.ts";
import { term } from "../../../src/base/ids.ts";
import type { ProduceRequest } from "../../../src/core/broker/data-plane-port.ts";
import { RUNS_KEPT, Runs } from "../../../src/server/routing/runs.ts";

const requestFor = (topic: string) => ({ topic, partition: 0 }) as ProduceRequest;

/** Appends a batch of run 1 in term 7. Returns the term that the run has demanded for it. */
function produce(runs: Runs, topic: string): number | undefined {
  let demanded: number | undefined;
  runs.produce(1, requestFor(topic), ({ ifTerm }) => {
    demanded = ifTerm;
    return term(7);
  });
  return demanded;
}

test("a stream to very many topics forgets its completed runs, but neither pending nor broken ones", () => {
  const runs = new Runs((topic) => topic === "pending");
  for (const topic of ["completed", "pending", "broken"]) produce(runs, topic);
  runs.refused(1, requestFor("broken"), new QuireError("NOT_READY", "the leader is new"));
  assert.equal(produce(runs, "completed"), 7);

  for (let at = 0; at < RUNS_KEPT; at++) produce(runs, `short-lived-${at}`);

  assert.equal(produce(runs, "completed"), undefined);
  assert.equal(produce(runs, "pending"), 7);
  assert.throws(() => produce(runs, "broken"), { reason: "EARLIER_BATCH_REFUSED" });
});
