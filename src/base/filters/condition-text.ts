import { isUtf8 } from "node:buffer";
import { unreachable } from "../assert.ts";
import { ANY_CHARACTER, ANY_TEXT } from "./like-pattern.ts";
import type { Condition, Value } from "./parse-condition.ts";

type Comparison = Extract<Condition, { kind: "compare" }>;

const quoted = (text: string, quote: string): string => quote + text.replaceAll(quote, quote + quote) + quote;
const nameText = (name: string): string => quoted(name, '"');

/**
 * The inverse of `parseCondition`. Stored filters are compared by their text, so the output for a condition must not
 * change between releases.
 */
export function conditionText(condition: Condition): string {
  switch (condition.kind) {
    case "or":
      return listText(condition.parts) ?? condition.parts.map(conditionText).join(" OR ");
    case "and":
      return condition.parts
        .map((part) => (part.kind === "and" ? conditionText(part) : factorText(part)))
        .join(" AND ");
    case "not":
      return condition.part.kind === "null"
        ? `${nameText(condition.part.name)} IS NOT NULL`
        : `NOT ${factorText(condition.part)}`;
    case "null":
      return `${nameText(condition.name)} IS NULL`;
    case "compare":
      return `${nameText(condition.name)} ${condition.operator} ${valueText(condition.value)}`;
    case "like":
      return `${nameText(condition.name)} LIKE ${patternText(condition.parts)}`;
    default:
      return unreachable(condition);
  }
}

function factorText(condition: Condition): string {
  const isJoined = condition.kind === "and" || (condition.kind === "or" && listText(condition.parts) === undefined);
  return isJoined ? `(${conditionText(condition)})` : conditionText(condition);
}

/** Returns alternatives as a list of IN if they are one, because a list counts as a single comparison. */
function listText(parts: readonly Condition[]): string | undefined {
  const [first] = parts;
  if (first?.kind !== "compare") return undefined;
  if (
    !parts.every(
      (part): part is Comparison => part.kind === "compare" && part.operator === "=" && part.name === first.name,
    )
  )
    return undefined;
  return `${nameText(first.name)} IN (${parts.map(({ value }) => valueText(value)).join(", ")})`;
}

function valueText(value: Value): string {
  if (typeof value !== "object") return String(value).toUpperCase();
  return isUtf8(value) ? quoted(Buffer.from(value).toString(), "'") : `X'${Buffer.from(value).toString("hex")}'`;
}

function patternText(parts: readonly number[]): string {
  const bytes = parts
    .map((part) =>
      part === ANY_TEXT ? "%" : part === ANY_CHARACTER ? "_" : String.fromCharCode(part).replace(/[%_!]/, "!$&"),
    )
    .join("");
  return valueText(Buffer.from(bytes, "latin1")) + (bytes.includes("!") ? " ESCAPE '!'" : "");
}
