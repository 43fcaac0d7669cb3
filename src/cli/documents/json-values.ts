import { formatBytes } from "../../base/text/exact-units.ts";
import { INPUT_BYTES_MAX, type NumberedLine } from "../lines/split-lines.ts";
import { refusal } from "./held-text.ts";

const SPACES = " \t\r\n";

/**
 * Yields the elements of a JSON array, or the objects that follow each other, each as one line. Numbers stay as they
 * are written.
 *
 * @throws QuireError
 */
export async function* jsonValues(chunks: AsyncIterable<Buffer>): AsyncGenerator<NumberedLine[]> {
  const decoder = new TextDecoder();
  const splitter = new Splitter();
  for await (const chunk of chunks) yield splitter.write(decoder.decode(chunk, { stream: true }));
  splitter.end();
}

/** Only finds where values end. `JSON.parse` checks each of them. */
class Splitter {
  #place: "start" | "array" | "objects" | "end" = "start";
  #depth = 0;
  #quoting: "string" | "escape" | undefined;
  #line = 1;
  #firstLine = 1;
  #value = "";
  #previous = "";
  #afterWord = false;
  readonly #found: NumberedLine[] = [];

  write(text: string): NumberedLine[] {
    for (const character of text) {
      if (this.#quoting !== undefined) this.#addQuoted(character);
      else if (!SPACES.includes(character)) this.#take(character);
      if (character === "\r" || (character === "\n" && this.#previous !== "\r")) this.#line += 1;
      this.#previous = character;
    }
    if (this.#value.length > INPUT_BYTES_MAX)
      throw refusal(`the value in line ${this.#firstLine} is larger than ${formatBytes(INPUT_BYTES_MAX)}; split it`);
    return this.#found.splice(0);
  }

  end(): void {
    if (this.#place === "array" || this.#value !== "")
      throw refusal(`the JSON is incomplete from line ${this.#firstLine} on; check that the file is whole`);
  }

  #addQuoted(character: string): void {
    this.#value += character;
    if (this.#quoting === "escape") this.#quoting = "string";
    else if (character === "\\") this.#quoting = "escape";
    else if (character === '"') this.#quoting = undefined;
  }

  #take(character: string): void {
    if (this.#place === "start") {
      this.#place = character === "[" ? "array" : "objects";
      if (character === "[") return;
    }
    if (this.#depth > 0) this.#add(character);
    else if (this.#place === "array" && ",]".includes(character)) this.#endElement(character);
    else if (this.#place === "array" || (this.#place === "objects" && character === "{")) this.#add(character);
    else
      throw refusal(
        `line ${this.#line} has ${JSON.stringify(character)} outside the JSON; ` +
          "give one array, or send each line with --format lines",
      );
  }

  #endElement(character: string): void {
    if (this.#value !== "") this.#endValue();
    else if (character === ",") throw refusal(`line ${this.#line} has a comma without a value; remove it`);
    if (character === "]") this.#place = "end";
  }

  #add(character: string): void {
    if (this.#value === "") this.#firstLine = this.#line;
    const isWord = !'{}[]:,"'.includes(character);
    // Without this space, the mistake `1 000` would become a number.
    this.#value += isWord && this.#afterWord && SPACES.includes(this.#previous) ? ` ${character}` : character;
    this.#afterWord = isWord;
    if (character === '"') this.#quoting = "string";
    else if ("{[".includes(character)) this.#depth += 1;
    else if ("}]".includes(character)) this.#depth -= 1;
    if (this.#depth < (this.#place === "objects" ? 1 : 0)) this.#endValue();
  }

  #endValue(): void {
    try {
      JSON.parse(this.#value);
    } catch (thrown) {
      throw refusal(
        `the value in line ${this.#firstLine} is not JSON: ` +
          `${(thrown as Error).message.replace(/ (in JSON )?at position.*/, "")}`,
      );
    }
    this.#found.push({ number: this.#firstLine, text: Buffer.from(this.#value) });
    this.#value = "";
    this.#afterWord = false;
  }
}
