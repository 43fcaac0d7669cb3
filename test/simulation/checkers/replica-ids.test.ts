import assert from "node:assert/strict";
import { test } from "node:test";
import { replicaId } from "../../../src/base/ids.ts";
import { ReplicaSetScript } from "./replica-set-script.ts";

const one = replicaId(1);

test("a replica id that returns after its disk was lost is reported", () => {
  const script = new ReplicaSetScript();
  script.checker.diskLost(one);
  script.start(1, { vote: [0, null] });
  assert.match(script.checker.violation?.report() ?? "", /a replica id is never reused/);
});

test("a replica may start once more without data after its removal was interrupted", () => {
  const script = new ReplicaSetScript();
  script.save(1, 4, 2);
  script.checker.stopped(one);
  script.checker.removed(one);
  script.start(1, { vote: [0, null] });
  assert.equal(script.checker.violation?.report(), undefined);
});
