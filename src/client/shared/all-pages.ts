/** Requests the pages of a list one after the other, until a page has no token for a next one. @internal */
export async function allPages<Page extends { readonly nextPageToken: string }>(
  requestPage: (pageToken: string) => Promise<Page>,
): Promise<Page[]> {
  const pages: Page[] = [];
  let pageToken = "";
  do {
    const page = await requestPage(pageToken);
    pages.push(page);
    pageToken = page.nextPageToken;
  } while (pageToken !== "");
  return pages;
}
