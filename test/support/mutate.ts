/** Replaces compiled code, however its lines are broken. Throws unless `find` occurs exactly once. */
export function mutate(code: string, { file, find, replace }: { file: string; find: string; replace: string }): string {
  const pattern = new RegExp(
    find
      .replace(/[\\^$.*+?()[\]{}|]/g, "\\$&")
      .replace(/\s+/g, " ")
      .replace(/(?<=.)(\\\?)?\\\.(?=\w)/g, "\\s*$&")
      .replace(/(?<=\\[([{]) ?(?=.)/g, "\\s*")
      .replace(/(?<=.) ?(?=\\[)\]}])/g, ",?\\s*")
      .replaceAll(" ", "\\s+"),
    "g",
  );
  const count = code.match(pattern)?.length ?? 0;
  if (count !== 1) throw new Error(`${file} contains this code ${count} times instead of once: ${find}`);
  return code.replace(pattern, () => replace);
}
