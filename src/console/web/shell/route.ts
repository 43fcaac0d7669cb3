import { signal } from "@preact/signals";
import type { JobPlace } from "../../../client/index.ts";
import { enterPage, followTraversal, replaceAddress } from "./browser-history.ts";
import { pathOf, withQuery } from "./requests.ts";

/** The page's address: its decoded path segments and its parameters. */
export interface Route {
  readonly segments: readonly string[];
  readonly query: URLSearchParams;
}

function read(): Route {
  const segments = location.pathname.split("/").filter((part) => part !== "");
  return { segments: segments.map(decoded), query: new URLSearchParams(location.search) };
}

/** A path that a person has typed can be badly encoded. */
function decoded(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
}

export const route = signal(read());

export function navigate(address: string): void {
  enterPage(address);
  route.value = read();
  scrollTo(0, 0);
}

/** Changes parameters of the present page without a new step in the browser's history. */
export function changeQuery(changes: Readonly<Record<string, string | undefined>>): void {
  const query: Record<string, string | undefined> = { ...Object.fromEntries(route.value.query), ...changes };
  replaceAddress(withQuery(location.pathname, query));
  route.value = read();
}

export const links = {
  topic: (topic: string): string => pathOf("topics", topic),
  records: (topic: string): string => pathOf("topics", topic, "records"),
  record: (topic: string, partition: number, offset: number): string =>
    withQuery(pathOf("topics", topic, "records"), {
      partition,
      from: `offset:${offset}`,
      open: `${partition}:${offset}`,
    }),
  /** The name of a Kafka group is a parameter, because it can be `..` or empty. */
  group: ({ group, kafka }: { readonly group: string; readonly kafka?: boolean | undefined }): string =>
    kafka ? `/groups?${new URLSearchParams({ kafka: group })}` : pathOf("groups", group),
  queue: (topic: string, group: string): string => pathOf("queues", topic, group),
  /** An id is a parameter, because it can be any text. */
  job: ({ topic, group }: { readonly topic: string; readonly group: string }, job: string | JobPlace): string =>
    withQuery(
      pathOf("queues", topic, group, "job"),
      typeof job === "string" ? { id: job } : { partition: job.partition, offset: job.offset },
    ),
  schema: (subject: string, version?: number): string => withQuery("/schemas", { subject, version }),
  broker: (nodeId: number): string => withQuery("/brokers", { broker: nodeId }),
};

/** Opens links to pages of the console without loading the document again. */
export function followLinks(): void {
  addEventListener("popstate", () => {
    if (followTraversal() === "other page") route.value = read();
  });
  document.addEventListener("click", (event) => {
    const link = event.target instanceof Element ? event.target.closest("a") : null;
    if (
      link === null ||
      event.defaultPrevented ||
      event.button !== 0 ||
      event.metaKey ||
      event.ctrlKey ||
      event.shiftKey ||
      event.altKey
    )
      return;
    if (
      link.origin !== location.origin ||
      link.target !== "" ||
      link.hasAttribute("download") ||
      link.pathname.startsWith("/api/")
    )
      return;
    if (link.getAttribute("href")?.startsWith("#")) return;
    event.preventDefault();
    navigate(link.pathname + link.search);
  });
}
