import { QuireError } from "../base/errors.ts";
import { kafkaGroupLimits } from "../base/limits.ts";

/** The position in a sorted list at which the next page begins. */
export interface PageToken {
  /** Identifies the last item of the previous page, in most lists by its name. */
  readonly after: string;
  /** The `name_prefix` of the request, or other fields that select items. Empty if the request has none. */
  readonly prefix: string;
}

export const encodePageToken = ({ after, prefix }: PageToken): string =>
  Buffer.from(JSON.stringify([1, after, prefix])).toString("base64url");

/**
 * Returns the `next_page_token` of a page that has the first items of `rest`, which is sorted by `nameOf`. It is empty
 * for the last page.
 */
export function tokenAfterPage<Item>(
  page: readonly Item[],
  rest: readonly Item[],
  prefix: string,
  nameOf: (item: Item) => string,
): string {
  const last = page.at(-1);
  return last === undefined || page.length === rest.length ? "" : encodePageToken({ after: nameOf(last), prefix });
}

/**
 * The maximum length: of the position and a further text, each as long as the id of a Kafka group. A character can take
 * eight, as JSON in Base64.
 */
const LENGTH_MAX = 20 * kafkaGroupLimits.idBytes;

/** @param selectedBy the fields that `prefix` contains @throws QuireError INVALID_PAGE_TOKEN */
export function decodePageToken(token: string, prefix: string, selectedBy = "name_prefix"): PageToken | undefined {
  if (token === "") return undefined;
  const refuse = (why: string): never => {
    throw new QuireError(
      "INVALID_PAGE_TOKEN",
      `page_token ${why}; use the next_page_token of the previous response, with the same ${selectedBy}`,
      {
        fields: [{ field: "page_token", description: why }],
      },
    );
  };
  let decoded: unknown;
  try {
    decoded = token.length > LENGTH_MAX ? undefined : JSON.parse(Buffer.from(token, "base64url").toString());
  } catch {
    return refuse("was not made by this service");
  }
  if (!Array.isArray(decoded) || decoded.length !== 3) return refuse("was not made by this service");
  const [version, after, tokenPrefix] = decoded as unknown[];
  if (version !== 1 || typeof after !== "string" || typeof tokenPrefix !== "string")
    return refuse("was not made by this service");
  if (tokenPrefix !== prefix) return refuse(`is for ${selectedBy} ${JSON.stringify(tokenPrefix.slice(0, 100))}`);
  return { after, prefix };
}
