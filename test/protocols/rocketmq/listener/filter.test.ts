import assert from "node:assert/strict";
import { test } from "node:test";
import { conditionText } from "../../../../src/base/filters/condition-text.ts";
import { parseCondition } from "../../../../src/base/filters/parse-condition.ts";
import { filterOf } from "../../../../src/protocols/rocketmq/listener/filter.ts";
import { Code, FilterType } from "../../../../src/protocols/rocketmq/listener/messages.ts";
import { matches } from "../../../base/filters/records.ts";

const sql = (expression: string) => filterOf({ type: FilterType.SQL, expression });
const tags = (expression: string) => filterOf({ type: FilterType.TAG, expression });
const PROPERTIES = {
  "rocketmq-tag": "Paid",
  n: "10",
  text: "it's 5%_é!",
  like: "a",
  Escape: "b",
  on: "True",
  off: "no",
  id: "9007199254740993",
};
const HEADERS = Object.entries(PROPERTIES).map(([key, value]) => ({ key, value }));
const holds = (expression: string): boolean => matches(sql(expression) ?? {}, "key", HEADERS);

const CASES = {
  true: [
    [
      "TAGS = 'Paid'",
      "TAGS is not null and TAGS in ('New', 'Paid')",
      "n > 9",
      "n = 10.0",
      "n = 10L",
      "9 < n",
      "'10' = n",
      "n BETWEEN -1 AND 10",
    ],
    [
      "gone IS NULL",
      "gone > 1 OR n = 10",
      "like = 'a' AND Escape = 'b'",
      "like LIKE 'a%'",
      "on = TRUE",
      "off = FALSE",
      "off <> TRUE",
      "1 = 1",
      "TRUE",
      "2 <> 10",
    ],
    [
      "text CONTAINS '%_é'",
      "text startswith 'it''s'",
      "text ENDSWITH '!'",
      "text NOT CONTAINS 'x'",
      "id = 9007199254740993",
      "n /* ' */ = -- x\n 10",
    ],
  ],
  false: [
    [
      "TAGS = 'paid'",
      "n NOT BETWEEN 1 AND 10",
      "n NOT IN ('10')",
      "10 > n",
      "gone > 1 AND n = 1",
      "(n = 10 OR on = TRUE) AND FALSE",
      "1 >= 2",
      "on = FALSE",
    ],
    ["text CONTAINS 'i_'", "text CONTAINS 'i%s'", "text STARTSWITH 't'", "text ENDSWITH 'é'", "id = 9007199254740992"],
    ["gone CONTAINS 'a'", "gone NOT CONTAINS 'a'", "text CONTAINS ''", "text NOT ENDSWITH ''"],
  ],
  unknown: [
    [
      "gone > 3",
      "gone <> 'a'",
      "gone NOT IN ('a')",
      "gone BETWEEN 1 AND 2",
      "gone = FALSE",
      "text > 3",
      "gone = 1 OR n = 1",
      "tags = 'Paid'",
    ],
  ],
};

for (const [truth, expressions] of Object.entries(CASES)) {
  test(`SQL conditions that are ${truth}, and their negations`, () => {
    for (const each of expressions.flat())
      assert.deepEqual([holds(each), holds(`NOT (${each})`)], [truth === "true", truth === "false"], each);
  });
}

test("all spellings of a filter have one stored form, which is computed once", () => {
  const stored = { where: `"rocketmq-tag" IN ('A', 'it''s')` };
  for (const filter of [tags("A||it's"), tags(" it's || A ||A||"), sql("(TAGS in('A','it''s'))")])
    assert.deepEqual(filter, stored);
  assert.deepEqual([filterOf(null), tags(""), tags(" * "), sql("1=1")], [undefined, undefined, undefined, undefined]);
  assert.equal(sql("n = 1"), sql("n = 1"));
  assert.notDeepEqual(tags("n = 1"), sql("n = 1"));
  assert.ok(tags([...Array(256).keys()].join("||")));
});

test("the text of a condition parses to the same condition", () => {
  const parse = (text: string) => parseCondition({ field: "where", text });
  const condition = parse(
    `NOT (a BETWEEN -1e-9 AND 2e3 OR "b""c" NOT IN ('', X'00ff')) AND (d LIKE '%é_#%!' ESCAPE '#' OR e IS NOT NULL AND f <> TRUE)`,
  );
  assert.deepEqual(parse(conditionText(condition)), condition);
});

test("an error points into the client's text", () => {
  for (const [translate, text, message] of [
    [sql, "TAGS = 'a' && n = 1", /^the filter "TAGS = 'a' && n = 1" has an unexpected "&" at character 12/],
    [sql, "/* x */ TAGS CONTAINS 5", /"5" at character 23/],
    [sql, "a = b", /"b" at character 5/],
    [sql, "1 =", /incomplete at its end/],
    [sql, "", /incomplete/],
    [sql, "__SHARDINGKEY = 'a'", /message group at character 1;/],
    [sql, Array(17).fill("n BETWEEN 1 AND 2").join(" OR "), /translated to .* limit of 32/],
    [tags, "A||B|C", /single \| at character 5/],
    [tags, "||", /0 tags/],
    [tags, "a".repeat(5_000), /limit is 4096/],
  ] as const) {
    assert.throws(() => translate(text), { code: Code.ILLEGAL_FILTER_EXPRESSION, message });
  }
});
