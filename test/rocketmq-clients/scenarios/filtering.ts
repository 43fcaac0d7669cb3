import { until } from "../../support/until.ts";
import type { Outgoing } from "../driver.ts";
import { outcomeOf, type Scenario } from "./scenario.ts";

const MESSAGES: readonly Outgoing[] = [
  { body: "a", tag: "A", properties: { n: "1", city: "Oslo", ok: "true" } },
  { body: "b", tag: "B", properties: { n: "5", city: "Bern", price: "2.5" } },
  { body: "c", tag: "a", properties: { n: "10", city: "L'Aquila" } },
  { body: "d" },
  { body: "e", tag: "AB", properties: { n: "many" } },
];

/** `expected` has the bodies that each filter selects, or the code of its refusal. */
const filters = (sql: boolean, expected: Readonly<Record<string, string | number>>): Scenario => ({
  expected,
  furtherGroups: Object.keys(expected).length,
  async run(driver, target) {
    const producer = await driver.producer(target);
    for (const message of MESSAGES) await producer.send(message);
    const select = async (filter: string, index: number): Promise<string> => {
      const consumer = await driver.simple({ ...target, group: `${target.group}_${index}`, filter, sql });
      const wanted = expected[filter];
      const bodies = new Set<string>();
      // An empty answer alone proves nothing, because a broker also gives it while a leader changes.
      await until(async () => {
        const batch = await consumer.receive(10);
        for (const { body } of batch) bodies.add(body);
        await Promise.all(batch.map(consumer.ack));
        return batch.length === 0 && (typeof wanted !== "string" || bodies.size >= wanted.length);
      }, `${filter} selects ${wanted}`);
      return [...bodies].sort().join("");
    };
    const results = Object.keys(expected).map(async (filter, index) => {
      const selected = select(filter, index);
      return [filter, await selected.catch(() => outcomeOf(selected))];
    });
    return Object.fromEntries(await Promise.all(results));
  },
});

export const FILTERING: Record<string, Scenario> = {
  tags: filters(false, { "*": "abcde", A: "a", " A || B ": "ab", "A||*": "a" }),
  sql: filters(true, {
    "n > 3": "bc",
    "NOT (n > 3)": "a",
    "n between 1 and 5 and city <> 'Oslo'": "b",
    "city IN ('Oslo', 'L''Aquila') OR n IS NULL": "acd",
    "city NOT IN ('Oslo')": "bc",
    "city <> 'Oslo'": "bc",
    "TAGS = 'AB' OR price >= 2.5 OR ok = TRUE": "abe",
    "city STARTSWITH 'O' OR city CONTAINS 'qu'": "ac",
  }),
  badSql: filters(true, { "n >": 50001, "city > 'A'": 50001, "city LIKE 'O%'": "" }),
};
