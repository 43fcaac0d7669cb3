import assert from "node:assert/strict";
import { test } from "node:test";
import { offset } from "../../../../src/base/ids.ts";
import { settle } from "../../../support/fake-clock.ts";
import { AT, fixture } from "../fixture.ts";

test("a trim waits for every part that still needs the records", async () => {
  const { dataPlane } = fixture();
  const releases: (() => void)[] = [];
  const waits = [1, 2].map(() => new Promise<void>((resolve) => releases.push(resolve)));
  dataPlane.parts.add({ beforeRemoval: () => undefined });
  for (const promise of waits) dataPlane.parts.add({ beforeRemoval: () => promise });
  let isTrimmed = false;
  const trimmed = dataPlane.trim(AT, offset(0)).then(() => {
    isTrimmed = true;
  });
  for (const release of releases) {
    await settle();
    assert.equal(isTrimmed, false);
    release();
  }
  await trimmed;
});

test("a part is found by its class, and closes with the data plane", () => {
  class Part {
    isClosed = false;
    close(): void {
      this.isClosed = true;
    }
  }
  const { dataPlane } = fixture();
  assert.throws(() => dataPlane.parts.get(Part), { name: "InvariantError" });
  dataPlane.parts.add({});
  dataPlane.parts.add(new Part());
  dataPlane.close();
  assert.equal(dataPlane.parts.get(Part).isClosed, true);
});
