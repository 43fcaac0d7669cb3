/** A line is its number and its words. A count is `LINE WORD COUNT`: how often a word occurs in one line. */

/** Returns the counts of one line. */
export function countsOf(line: string): string[] {
  const [number, ...words] = line.split(" ");
  return [...new Set(words)].map((word) => `${number} ${word} ${words.filter((each) => each === word).length}`);
}

/**
 * Returns the violations. It compares each count besides the totals, in which a lost count and a repeated one could
 * cancel out.
 */
export function checkWordCounts(lines: readonly string[], counts: readonly string[]): string[] {
  const violations: string[] = [];
  const missing = new Set(lines.flatMap(countsOf));
  const excess = new Map<string, number>();
  const add = (word: string, count: number): void => void excess.set(word, (excess.get(word) ?? 0) + count);
  for (const line of lines) for (const word of line.split(" ").slice(1)) add(word, -1);
  for (const count of counts) {
    const [, word = "", times] = count.split(" ");
    add(word, Number(times));
    if (!missing.delete(count)) violations.push(`the count "${count}" is repeated or belongs to no line`);
  }
  for (const count of missing) violations.push(`the count "${count}" is missing`);
  for (const [word, difference] of excess)
    if (difference !== 0) violations.push(`the total of "${word}" is wrong by ${difference}`);
  return violations;
}
