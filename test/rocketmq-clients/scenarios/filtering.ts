import type { Outgoing } from "../driver.js";
import { bodiesOf, LONG_SECONDS, outcomeOf, type Scenario } from "./scenario.js";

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
      const bodies: string[] = [];
      // The first receive may spend its time on creating the group.
      for (let polls = 1; ; polls++) {
        const batch = await consumer.receive(LONG_SECONDS);
        if (batch.length === 0 && polls > 1) return bodies.sort().join("");
        bodies.push(...bodiesOf(batch));
      }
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
