/**
 * Returns a function that checks whether a name matches `pattern`, in which `*` matches any number of characters. The
 * function searches for each piece between two stars once, from left to right, so its time is bounded. A regular
 * expression with many stars could take extremely long.
 */
export function matcher(pattern: string): (name: string) => boolean {
  const pieces = pattern.split("*");
  const first = pieces.shift() ?? "";
  const last = pieces.pop();
  if (last === undefined) return (name) => name === first;
  return (name) => {
    if (name.length < first.length + last.length || !name.startsWith(first) || !name.endsWith(last)) return false;
    const end = name.length - last.length;
    let at = first.length;
    for (const piece of pieces) {
      const found = name.indexOf(piece, at);
      if (found < 0 || found + piece.length > end) return false;
      at = found + piece.length;
    }
    return true;
  };
}
