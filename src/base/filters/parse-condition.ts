/**
 * Parses a condition on headers: a subset of the search conditions of SQL-92, like the selectors of JMS.
 *
 *     or        = and { OR and }
 *     and       = factor { AND factor }
 *     factor    = NOT factor | "(" or ")" | name predicate
 *     predicate = operator value | IS [NOT] NULL | [NOT] (BETWEEN value AND value | IN "(" value { "," value } ")" | LIKE text [ESCAPE text])
 */
import { filterLimits } from "../limits.ts";
import { shown } from "../shown.ts";
import { conditionTokens, type Token } from "./condition-tokens.ts";
import { checkText, type FilterText, refuseText } from "./filter.ts";
import { ANY_CHARACTER, ANY_TEXT } from "./like-pattern.ts";

/** Text is in UTF-8. */
export type Value = Uint8Array | number | boolean;
export type Operator = (typeof OPERATORS)[number];

export type Condition =
  | { readonly kind: "and" | "or"; readonly parts: readonly Condition[] }
  | { readonly kind: "not"; readonly part: Condition }
  | { readonly kind: "null"; readonly name: string }
  | { readonly kind: "compare"; readonly name: string; readonly operator: Operator; readonly value: Value }
  | { readonly kind: "like"; readonly name: string; readonly parts: readonly number[] };

const OPERATORS = ["=", "<>", "<", "<=", ">", ">="] as const;

/** @throws QuireError INVALID_FIELD */
export const parseCondition = (source: FilterText): Condition => new ConditionParser(source).whole();

/** The dialect of another protocol extends this class, and stores its result with `conditionText`. */
export class ConditionParser {
  readonly #source: FilterText;
  readonly #tokens: readonly Token[];
  #at = 0;
  #predicates = 0;
  #values = 0;
  #likes = 0;
  #likeBytes = 0;

  constructor(source: FilterText, tokensOf: (source: FilterText) => Token[] = conditionTokens) {
    checkText(source, filterLimits.whereBytes);
    this.#source = source;
    this.#tokens = tokensOf(source);
  }

  whole(): Condition {
    const condition = this.#or(0);
    if (this.next.kind !== "end") this.expected("AND, OR or the end of the condition");
    return condition;
  }

  protected get next(): Token {
    return this.#tokens[this.#at] as Token;
  }

  #or(depth: number): Condition {
    return this.#joined("or", "OR", () => this.#joined("and", "AND", () => this.#factor(depth)));
  }

  #joined(kind: "and" | "or", sign: string, part: () => Condition): Condition {
    const first = part();
    const parts = [first];
    while (this.#take(sign)) parts.push(part());
    return parts.length === 1 ? first : { kind, parts };
  }

  #factor(depth: number): Condition {
    this.#limit(depth, filterLimits.depth, "levels of parentheses and NOT", "nest less deeply");
    if (this.#take("NOT")) return { kind: "not", part: this.#factor(depth + 1) };
    if (this.#take("(")) {
      const inner = this.#or(depth + 1);
      this.#need(")", "AND, OR or a closing parenthesis");
      return inner;
    }
    this.#limit(
      ++this.#predicates,
      filterLimits.comparisons,
      "comparisons",
      "compare one header with several values by IN",
    );
    return this.test();
  }

  protected test(): Condition {
    return this.predicate(this.name());
  }

  protected name(): string {
    const { kind, value } = this.next;
    if (kind !== "name") this.expected("the name of a header, as in region = 'eu'");
    this.#at += 1;
    return value;
  }

  protected operator(): Operator | undefined {
    return OPERATORS.find((sign) => this.#take(sign));
  }

  protected predicate(name: string): Condition {
    const operator = this.operator();
    if (operator !== undefined) return this.#comparison(name, operator);
    const isNullTest = this.#take("IS");
    const isNegated = this.#take("NOT");
    if (isNullTest) this.#need("NULL", "NULL or NOT NULL");
    const part: Condition = isNullTest ? { kind: "null", name } : this.membership(name);
    return isNegated ? { kind: "not", part } : part;
  }

  protected membership(name: string): Condition {
    if (this.#take("LIKE")) return { kind: "like", name, parts: this.#likeParts() };
    if (this.#take("BETWEEN")) {
      const low = this.#comparison(name, ">=");
      this.#need("AND", "AND and the upper bound");
      return { kind: "and", parts: [low, this.#comparison(name, "<=")] };
    }
    this.#need(
      "IN",
      `one of ${OPERATORS.join(" ")} BETWEEN IN LIKE IS, and put a name with other characters than letters, ` +
        'digits, _ and . in "double quotes"',
    );
    this.#need("(", "a list in parentheses");
    const list = this.#joined("or", ",", () => this.#comparison(name, "="));
    this.#need(")", "a comma or a closing parenthesis");
    return list;
  }

  #comparison(name: string, operator: Operator): Condition {
    this.#limit(++this.#values, filterLimits.values, "values", "use ranges or LIKE instead of lists");
    return this.compared(name, operator, this.advance());
  }

  protected compared(name: string, operator: Operator, token: Token): Condition {
    const value = this.#value(token);
    if (typeof value === "boolean" && operator !== "=" && operator !== "<>")
      this.refuse(token, `orders by ${token.value}`, "compare it with = or <>");
    return { kind: "compare", name, operator, value };
  }

  #value(token: Token): Value {
    const { kind, value } = token;
    if (kind === "text") return Buffer.from(value);
    if (kind === "hex") {
      if (value.length % 2 !== 0 || /[^\da-f]/i.test(value))
        this.refuse(token, "has invalid bytes", "write two hexadecimal digits for each, as in X'00ff'");
      return Buffer.from(value, "hex");
    }
    if (kind === "number") {
      // A larger number would equal its neighbours.
      if (Math.abs(Number(value)) > Number.MAX_SAFE_INTEGER)
        this.refuse(
          token,
          `has a number beyond ±${Number.MAX_SAFE_INTEGER}`,
          "put it in single quotes to compare it as text",
        );
      return Number(value);
    }
    if (kind === "sign" && (value === "TRUE" || value === "FALSE")) return value === "TRUE";
    if (kind === "sign" && value === "NULL")
      this.refuse(token, "compares with NULL, which is never true,", "write IS NULL or IS NOT NULL");
    return this.expected("a number, TRUE, FALSE, or text in 'single quotes'", token);
  }

  protected pattern(): Token {
    this.#limit(++this.#likes, filterLimits.likes, "patterns of LIKE", "use = or IN for some of them");
    this.#likeBytes += Buffer.byteLength(this.next.value);
    this.#limit(this.#likeBytes, filterLimits.likeBytes, "bytes in patterns of LIKE", "shorten them");
    return this.#text();
  }

  #likeParts(): number[] {
    const pattern = this.pattern();
    const escaper = this.#take("ESCAPE") ? this.#text() : undefined;
    if (escaper !== undefined && [...escaper.value].length !== 1)
      this.refuse(escaper, "has an ESCAPE that is not one character", "write ESCAPE '!'");
    const parts: number[] = [];
    const characters = [...pattern.value];
    for (let character = characters.shift(); character !== undefined; character = characters.shift()) {
      if (character === escaper?.value) {
        const escaped = characters.shift() ?? "";
        if (!["%", "_", character].includes(escaped))
          this.refuse(pattern, `has a pattern in which ${character} escapes nothing`, "put it before %, _ or itself");
        parts.push(...Buffer.from(escaped));
      } else if (character === "%") parts.push(ANY_TEXT);
      else if (character === "_") parts.push(ANY_CHARACTER);
      else parts.push(...Buffer.from(character));
    }
    return parts;
  }

  #text(): Token {
    const token = this.next;
    if (token.kind !== "text") this.expected("text in 'single quotes'");
    this.#at += 1;
    return token;
  }

  protected advance(): Token {
    return this.#tokens[this.#at++] as Token;
  }

  #take(sign: string): boolean {
    const isNext = this.next.kind === "sign" && this.next.value === sign;
    if (isNext) this.#at += 1;
    return isNext;
  }

  #need(sign: string, wanted: string): void {
    if (!this.#take(sign)) this.expected(wanted);
  }

  #limit(count: number, max: number, what: string, remedy: string): void {
    if (count > max) this.refuse(this.next, `exceeds the limit of ${max} ${what}`, remedy);
  }

  protected expected(wanted: string, token = this.next): never {
    const found = this.#source.text.slice(token.start, token.end);
    return this.refuse(
      token,
      token.kind === "end" ? "is incomplete" : `has an unexpected ${shown(found)}`,
      `write ${wanted}`,
    );
  }

  protected refuse({ start }: Token, problem: string, remedy: string): never {
    return refuseText(this.#source, start, problem, remedy);
  }
}
