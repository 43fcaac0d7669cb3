/** Rare paths of a broker, by the line that it logs on them. The long suite must reach each one. */
export const RARE_LOG_LINES: readonly string[] = [];
