import type { Routing } from "./routing.ts";

/** Notes a request for a valid name, if its topic is missing and the original broker would have created it. */
export function noteMissingTopic(
  { view, stuckClients }: Pick<Routing, "view" | "stuckClients">,
  name: string,
  { title, setting }: { readonly title: string; readonly setting: string },
): void {
  const isOver = (): boolean => view.topic(name) !== undefined;
  if (isOver()) return;
  stuckClients?.refused({
    key: `${title} topic ${name}`,
    summary: `${title} clients keep asking for the topic ${name}, which does not exist`,
    remedy: `run \`quire topic create ${name}\`, or set \`${setting}\` so that clients create topics`,
    isOver,
  });
}
