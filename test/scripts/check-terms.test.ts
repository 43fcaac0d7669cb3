import assert from "node:assert/strict";
import { test } from "node:test";
import { termComparisons } from "../../scripts/lint/check-terms.ts";

test("a comparison of terms is found on either side, and other uses of a term are not", () => {
  const lines = [
    "const isLed = replica.serving && replica.term === this.#term;",
    "if (known !== this.#replica?.term) return;",
    "if (this.#leaderTerm > 3) return;",
    "return { offset, term: replica.term };",
    "if (term === undefined) return;",
    "// The caller checks that term === replica.term.",
  ];
  assert.deepEqual(termComparisons(lines.join("\n")), [1, 2, 3]);
});
