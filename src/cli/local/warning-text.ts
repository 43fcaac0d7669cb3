/** Formats a line of a broker's JSON log for people. Returns undefined for lines below the level `warn`. */
export function warningText(line: string): string | undefined {
  let parsed: unknown;
  try {
    parsed = JSON.parse(line);
  } catch {
    // A line that is not JSON does not come from the logger. It is usually an error message of `quire server` or Node.
    return line;
  }
  if (typeof parsed !== "object" || parsed === null) return line;
  const { level, msg, time: _time, ...fields } = parsed as Record<string, unknown>;
  if (level !== "warn" && level !== "error") return undefined;
  const details = Object.entries(fields).map(
    ([name, value]) => `${name}=${typeof value === "string" ? value : JSON.stringify(value)}`,
  );
  return [`${level}:`, String(msg), ...details].join(" ");
}
