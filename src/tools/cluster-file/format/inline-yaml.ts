const PLAIN = /^([A-Za-z/][\w./@-]*(:[\w./@-]+)*|\d+(ms|s|min|h|d|[KMG]iB))$/;
/** Includes the words of YAML 1.1, which Helm and many editors read. */
const KEYWORD = /^(y|n|yes|no|on|off|true|false|null|e-?\d+)$/i;
const INVISIBLE = /[\u007f-\u00a0\u2028\u2029\ufeff\ufffd-\uffff]/g;

/** Writes a JSON value as one line of YAML that is safe for a terminal. */
export function inlineYaml(value: unknown): string {
  if (typeof value === "string") return PLAIN.test(value) && !KEYWORD.test(value) ? value : quoted(value);
  if (Array.isArray(value)) return `[${value.map(inlineYaml).join(", ")}]`;
  if (typeof value !== "object" || value === null) return String(value);
  const fields = Object.entries(value).map(([name, each]) => `${inlineYaml(name)}: ${inlineYaml(each)}`);
  return fields.length === 0 ? "{}" : `{ ${fields.join(", ")} }`;
}

function quoted(text: string): string {
  if (text.includes('"') && /^[ -&(-~]*$/.test(text)) return `'${text}'`;
  return JSON.stringify(text).replace(
    INVISIBLE,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}
