import assert from "node:assert/strict";
import { test } from "node:test";
import { covers, overlap } from "../../../../src/protocols/mqtt/model/names.ts";
import { allowsName, allowsPartOf, deniesPartOf, placeholdersOf } from "../../../../src/server/security/name-rules.ts";
import { allow, deny } from "../../../server/security/name-rule-examples.ts";

test("rules match like filters, for all pairs of up to three levels", () => {
  const longer = (stems: string[]): string[] =>
    stems.flatMap((stem) => (stem.endsWith("#") ? [] : ["a", "b", "", "+", "#"].map((level) => `${stem}/${level}`)));
  const first = ["a", "$b", "+", "#"];
  const filters = [...first, ...longer(first), ...longer(longer(first))];
  const values = placeholdersOf("ada", "c1");
  for (const rule of filters) {
    const [allowing, denying] = [[[allow(rule)]], [[deny(rule)]]];
    for (const filter of filters) {
      assert.equal(allowsName(allowing, "read", filter, values), covers(rule, filter), `${rule} covers ${filter}`);
      assert.equal(allowsPartOf(allowing, filter, values), overlap(rule, filter), `${rule} allows part of ${filter}`);
      if (!filter.startsWith("$"))
        assert.equal(deniesPartOf(denying, filter, values), overlap(rule, filter), `${rule} overlaps ${filter}`);
    }
  }
});
