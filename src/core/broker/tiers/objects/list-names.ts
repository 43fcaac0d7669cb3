import type { TierStore } from "../tiers-port.ts";

/** Returns the sorted paths below a folder. Only for folders that do not grow with the history. */
export async function namesIn(store: Pick<TierStore, "pages">, folder: string): Promise<string[]> {
  const names: string[] = [];
  for await (const files of store.pages(folder)) for (const { key } of files) names.push(key.slice(folder.length + 1));
  return names.sort();
}
