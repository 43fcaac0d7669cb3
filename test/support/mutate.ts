import { stripTypeScriptTypes } from "node:module";

interface Edit {
  readonly file: string;
  readonly find: string;
  readonly replace: string;
}

/**
 * Returns a module without its types, and with pieces of its code replaced. White space and trailing commas do not
 * count. Throws unless each `find` occurs exactly once.
 */
export const mutate = (source: string, ...edits: readonly Edit[]): string =>
  edits.reduce(replaceOnce, stripTypeScriptTypes(source));

function replaceOnce(code: string, { file, find, replace }: Edit): string {
  const tokens = find.match(/[\w$#]+|\S/g) ?? [];
  const pattern = new RegExp(
    tokens.map((token, at) => (at > 0 && ")]}".includes(token) ? ",?\\s*" : "") + RegExp.escape(token)).join("\\s*"),
    "g",
  );
  const count = code.match(pattern)?.length ?? 0;
  if (count !== 1) throw new Error(`${file} contains this code ${count} times instead of once: ${find}`);
  return code.replace(pattern, () => replace);
}
