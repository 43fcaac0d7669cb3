import { type Document, isPair, visit } from "yaml";
import { QuireError } from "../../base/errors.ts";
import { abridged } from "../../base/shown.ts";
import { numberAmbiguity } from "../../base/text/parse-units.ts";
import { parseYaml, readYamlText, YamlLimitError } from "./yaml-file.ts";

/**
 * Reads a settings file in YAML or JSON.
 *
 * @throws QuireError INVALID_SETTING if the file cannot be read or parsed, or if it is empty. An empty file has
 *   probably been truncated.
 */
export function readSettingsFile(name: string): { name: string; content: unknown } {
  try {
    // The parser does not treat no-break spaces as spaces, and text that was copied from a web page can contain them.
    const text = readYamlText(name).replaceAll("\u00A0", " ");
    const document = parseYaml(text, { prettyErrors: true, intAsBigInt: true });
    const [error] = document.errors;
    const [warning] = document.warnings;
    if (error !== undefined) throw error;
    if (warning !== undefined) process.emitWarning(abridged(warning.message), warning.name);
    keepAmbiguousNumbers(document);
    const content: unknown = document.toJS({ reviver: keepDigits });
    if ((content ?? undefined) === undefined && !text.includes("#"))
      throw new Error("it is empty; write {} to use the defaults, or do not specify a file");
    return { name, content };
  } catch (thrown) {
    const why = thrown instanceof Error ? (thrown.message.split("\n")[0] ?? "") : String(thrown);
    throw new QuireError(
      "INVALID_SETTING",
      `cannot read settings from ${name}: ${thrown instanceof YamlLimitError ? "it " : ""}${why.replace(/:$/, "")}`,
      {
        cause: thrown,
      },
    );
  }
}

/** YAML reads `10.000` as 10. As text, such a number reaches the parser of its setting, which refuses it. */
function keepAmbiguousNumbers(document: Document): void {
  visit(document, {
    Scalar(_, node, path) {
      // No setting of `jwt` is a number, but a client id may look like one: 007, or 1234567890.1234567890.
      const isId = path.some((outer) => isPair(outer) && /^jwt(\.|$)/.test(String(outer.key)));
      if (isId && ["number", "bigint"].includes(typeof node.value)) node.value = node.source;
      if (typeof node.value === "number" && numberAmbiguity(node.source ?? "") !== undefined) node.value = node.source;
    },
  });
}

/** Turns an integer that a `number` would round into text. */
function keepDigits(_key: unknown, value: unknown): unknown {
  if (typeof value !== "bigint") return value;
  return Number.isSafeInteger(Number(value)) ? Number(value) : String(value);
}
