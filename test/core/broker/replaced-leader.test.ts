import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../src/base/errors.ts";
import { offset } from "../../../src/base/ids.ts";
import { batchOf } from "../../support/batches.ts";
import { refusal } from "../../support/refusals.ts";
import { AT, fixture } from "./fixture.ts";

type DataPlane = ReturnType<typeof fixture>["dataPlane"];

const produce = (dataPlane: DataPlane, baseSequence: number, producerEpoch = 0): Promise<unknown> =>
  new Promise((resolve, reject) => {
    const batch = { ...batchOf(["a"]), producerId: 7, producerEpoch, baseSequence };
    dataPlane.produce({ ...AT, acks: "quorum", timeoutMs: 1_000, batch }, (outcome) =>
      outcome instanceof Error ? reject(outcome) : resolve(outcome),
    );
  });

/** Requests that a leader refuses for good if its log ends at offset 2, with sequence 1 of epoch 1. */
const REFUSED: Readonly<Record<string, (dataPlane: DataPlane) => Promise<unknown>>> = {
  "a gap in a producer's sequence": (dataPlane) => produce(dataPlane, 3, 1),
  "an older epoch": (dataPlane) => produce(dataPlane, 0, 0),
  "a fetch beyond the last record": (dataPlane) =>
    dataPlane.fetch({ ...AT, offset: offset(5), bytesMax: 1, bytesMin: 1, waitMsMax: 0 }, new AbortController().signal),
  "a subscription beyond the last record": (dataPlane) => {
    const reader = dataPlane.reader(AT, offset(0));
    reader.seek(offset(5));
    return reader.next(1);
  },
  "an offset beyond the last record": (dataPlane) => dataPlane.listOffset(AT, { kind: "offset", offset: offset(5) }),
  "a trim beyond the last record": (dataPlane) => dataPlane.trim(AT, offset(5)),
};

for (const [name, ask] of Object.entries(REFUSED))
  test(`a leader that was replaced without knowing it gives no final refusal: ${name}`, async () => {
    const { dataPlane, replica, view } = fixture();
    await produce(dataPlane, 0, 1);
    await produce(dataPlane, 1, 1);
    const error = await ask(dataPlane).catch((thrown: unknown) => thrown);
    assert.ok(error instanceof QuireError && error.retry === "never", "the refusal is final while the broker leads");
    replica.readIndexFails = new QuireError("NOT_LEADER", "replaced");
    view.setLeader(AT, 2, 8);
    assert.equal((await refusal("NOT_LEADER", () => ask(dataPlane))).details["leaderNodeId"], 2);
  });

test("a refused batch counts towards the bytes in flight until the refusal is confirmed", async () => {
  const { dataPlane } = fixture();
  const refused = produce(dataPlane, 3).catch((thrown: unknown) => thrown);
  assert.ok(dataPlane.inflightBytes > 0);
  await refused;
  assert.equal(dataPlane.inflightBytes, 0);
});
