import { QuireError } from "../../base/errors.ts";
import { hasInexactNumber } from "../../base/has-inexact-number.ts";
import { isJsonObject } from "../../base/is-json-object.ts";
import { flowLimits } from "../../base/queues/flow-link.ts";
import { shown } from "../../base/shown.ts";
import type { Flow } from "../../client/index.ts";
import { parseTime } from "../options/parse-time.ts";

/**
 * Converts the names of topics and the times in the file of a flow. The client checks the rest.
 *
 * @throws QuireError INVALID_FIELD, INVALID_NAME
 */
export function flowOfJson(
  json: unknown,
  topicOf: (name: string) => Flow["topic"],
  path: readonly number[] = [],
): Flow {
  const refuse = (problem: string): never => {
    throw new QuireError(
      "INVALID_FIELD",
      `${path.length === 0 ? "the root" : `child ${path.slice(0, 20).join(".")}`} of the flow ${problem}`,
    );
  };
  if (!isJsonObject(json)) return refuse(`is ${shown(json)}; use an object with topic, group, value and children`);
  if (path.length >= flowLimits.depth) return refuse(`is too deep; the limit is ${flowLimits.depth} levels`);
  const { topic, value, children = [] } = json;
  if (typeof topic !== "string") return refuse(`has the topic ${shown(topic)}; use the name of a topic`);
  if (value === undefined) return refuse("has no value; use any JSON, or null");
  if (hasInexactNumber(value))
    return refuse(`has a number beyond ${Number.MAX_SAFE_INTEGER}, whose digits would change; put it in quotes`);
  if (!Array.isArray(children)) return refuse(`has the children ${shown(children)}; use a list`);
  const timeOf = (name: string): Date | undefined => {
    const text = json[name];
    if (text === undefined) return undefined;
    const time = typeof text === "string" ? parseTime(text) : undefined;
    return time ?? refuse(`has ${name} ${shown(text)}; use a time such as "2030-01-31T08:00Z"`);
  };
  return {
    ...json,
    topic: topicOf(topic),
    value,
    deliverAt: timeOf("deliverAt"),
    expiresAt: timeOf("expiresAt"),
    children: children.map((child, at) => flowOfJson(child, topicOf, [...path, at + 1])),
  };
}
