import assert from "node:assert/strict";
import type { QuireError } from "../../../../src/base/errors.ts";
import type { DataPlaneOptions } from "../../../../src/core/broker/data-plane.ts";
import type { OfferedBatch, ProduceRequest, ProduceResult } from "../../../../src/core/broker/data-plane-port.ts";
import { partsOf } from "../../../../src/core/broker/formats/merged-index.ts";
import { batchOf } from "../../../support/batches.ts";
import { AT, fixture } from "../fixture.ts";

/** A leader that is writing an entry with the record at offset 0. Its rounds do not wait for the end of the turn. */
export function busyLeader(change: Partial<DataPlaneOptions> = {}) {
  const scene = fixture(change);
  const { dataPlane, replica, clock } = scene;
  clock.soon = (run) => run();
  replica.commitsAtOnce = false;
  dataPlane.produce({ ...AT, acks: "quorum", timeoutMs: 1_000, batch: batchOf(["first"]) }, () => {});
  /** The offset or the reason of the refusal for each sent batch; undefined until it is answered. */
  const answers: (number | string | undefined)[] = [];
  const results: ProduceResult[] = [];
  const send = (batch: OfferedBatch, request: Partial<ProduceRequest> = {}) => {
    const at = answers.push(undefined) - 1;
    return dataPlane.produce({ ...AT, acks: "quorum", timeoutMs: 1_000, batch, ...request }, (outcome) => {
      assert.equal(answers[at], undefined, "one outcome");
      answers[at] = outcome instanceof Error ? (outcome as QuireError).reason : outcome.baseOffset;
      if (!(outcome instanceof Error)) results.push(outcome);
    });
  };
  /** The record counts of the parts of each entry after the first. */
  const entries = (): number[][] =>
    replica.frames.slice(1).map((frame) => partsOf(frame).map(({ recordCount }) => recordCount));
  return { ...scene, send, answers, results, entries };
}
