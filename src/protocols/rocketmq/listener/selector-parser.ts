import { conditionTokens, type Token } from "../../../base/filters/condition-tokens.ts";
import type { FilterText } from "../../../base/filters/filter.ts";
import { ANY_TEXT } from "../../../base/filters/like-pattern.ts";
import { type Condition, ConditionParser, type Operator } from "../../../base/filters/parse-condition.ts";
import { RocketmqHeader, SYSTEM_PROPERTIES } from "./headers.ts";

const SPACE_AND_COMMENTS = /(?:\s|--[^\n\r]*|\/\*.*?\*\/)*/sy;
const MIRRORED: Readonly<Record<Operator, Operator>> = {
  "=": "=",
  "<>": "<>",
  "<": ">",
  "<=": ">=",
  ">": "<",
  ">=": "<=",
};

const not = (part: Condition): Condition => ({ kind: "not", part });
export const oneOf = (name: string, texts: readonly string[]): Condition => ({
  kind: "or",
  parts: texts.map((text) => ({ kind: "compare", name, operator: "=", value: Buffer.from(text) })),
});

/** Quire's conditions have no constants. */
const NO_TAG: Condition = { kind: "null", name: RocketmqHeader.tag };
export const ALWAYS: Condition = { kind: "or", parts: [NO_TAG, not(NO_TAG)] };
const NEVER = not(ALWAYS);

const isBoolean = ({ kind, value }: Token): boolean => kind === "sign" && (value === "TRUE" || value === "FALSE");
const isLiteral = (token: Token): boolean => token.kind === "number" || token.kind === "text" || isBoolean(token);

/**
 * Drops the suffix of `5L`. LIKE and ESCAPE are names in RocketMQ, so they are keywords only before a text, where no
 * name can be.
 */
function selectorTokens(source: FilterText): Token[] {
  return conditionTokens(source, SPACE_AND_COMMENTS).flatMap((token, at, tokens): Token | [] => {
    const written = source.text.slice(token.start, token.end);
    if (/^L$/i.test(written) && tokens[at - 1]?.kind === "number" && tokens[at - 1]?.end === token.start) return [];
    return /^(LIKE|ESCAPE)$/i.test(written) && tokens[at + 1]?.kind !== "text"
      ? { ...token, kind: "name", value: written }
      : token;
  });
}

/** Parses RocketMQ's dialect of SQL92 into a condition on headers. */
export class SelectorParser extends ConditionParser {
  /** The result of the last CONTAINS, STARTSWITH or ENDSWITH. */
  #search: Condition | undefined;

  constructor(source: FilterText) {
    super(source, selectorTokens);
  }

  /** Adds the tests that begin with a value: `3 < n`, `1 = 1` and `TRUE`. */
  protected override test(): Condition {
    if (!isLiteral(this.next)) return super.test();
    const left = this.advance();
    const operator = this.operator();
    if (operator === undefined)
      return isBoolean(left) ? (left.value === "TRUE" ? ALWAYS : NEVER) : this.expected("one of = <> < <= > >=");
    if (this.next.kind !== left.kind || !isLiteral(this.next))
      return this.compared(this.name(), MIRRORED[operator], left);
    const right = this.advance();
    const [a, b] = left.kind === "number" ? [Number(left.value), Number(right.value)] : [left.value, right.value];
    return operator.includes(a < b ? "<" : a > b ? ">" : "=") ? ALWAYS : NEVER;
  }

  protected override name(): string {
    if (this.next.value === "__SHARDINGKEY")
      this.refuse(this.next, "reads the message group", "send the group in a property too, and compare that");
    const name = super.name();
    return SYSTEM_PROPERTIES.get(name) ?? name;
  }

  /** CONTAINS and NOT CONTAINS are both false, not unknown, for a missing property or an empty text. */
  protected override predicate(name: string): Condition {
    const condition = super.predicate(name);
    if ((condition.kind === "not" ? condition.part : condition) !== this.#search) return condition;
    return this.#search === NEVER ? NEVER : { kind: "and", parts: [not({ kind: "null", name }), condition] };
  }

  protected override membership(name: string): Condition {
    if (this.next.kind !== "name" || !/^(CONTAINS|STARTSWITH|ENDSWITH)$/i.test(this.next.value))
      return super.membership(name);
    const word = this.advance().value.toUpperCase();
    const text = Buffer.from(this.pattern().value);
    const parts = [...(word === "STARTSWITH" ? [] : [ANY_TEXT]), ...text, ...(word === "ENDSWITH" ? [] : [ANY_TEXT])];
    this.#search = text.length === 0 ? NEVER : { kind: "like", name, parts };
    return this.#search;
  }

  protected override compared(name: string, operator: Operator, token: Token): Condition {
    if (operator !== "=" && operator !== "<>") return super.compared(name, operator, token);
    if (isBoolean(token)) {
      // RocketMQ reads any other text as false.
      const isTrue = oneOf(name, ["true", "True", "TRUE"]);
      return (token.value === "TRUE") === (operator === "=") ? isTrue : not(isTrue);
    }
    // Ids of 64 bits are exact only as text.
    const isLong = token.kind === "number" && /^-?\d+$/.test(token.value) && !Number.isSafeInteger(Number(token.value));
    return super.compared(name, operator, isLong ? { ...token, kind: "text" } : token);
  }
}
