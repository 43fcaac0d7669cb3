import type { Image } from "./image.ts";

/** What run-deploy.ts has made for a check, which runs in namespaces without a way to any registry. */
export interface Prepared {
  /** An empty folder of this check. */
  readonly folder: string;
  readonly image: Image;
  /** The path of the Debian package. */
  readonly deb: string;
}

export const prepared = (): Prepared => JSON.parse(process.argv[2] ?? "") as Prepared;
