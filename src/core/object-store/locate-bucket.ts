import { QuireError } from "../../base/errors.ts";
import { type Addressing, bucketUrl } from "./bucket-url.ts";
import type { StoreUse } from "./store-use.ts";

export interface StoreSettings {
  /** A folder, or `s3://BUCKET/PATH`. */
  readonly store: string;
  readonly endpoint?: string | undefined;
  readonly region?: string | undefined;
  readonly addressing?: Addressing | undefined;
}

export interface BucketLocation {
  /** The URL of the bucket. */
  readonly url: string;
  readonly region: string;
  readonly bucket: string;
  /** Empty, or a path that ends in `/`. */
  readonly prefix: string;
}

/**
 * Returns undefined for a folder. The endpoint has no default, so that a forgotten setting cannot send records to
 * another owner's bucket of the same name.
 * @throws QuireError INVALID_SETTING
 */
export function locateBucket(
  settings: StoreSettings,
  environment: NodeJS.ProcessEnv,
  { words }: StoreUse,
): BucketLocation | undefined {
  const { store, addressing = "auto" } = settings;
  // As a folder, a mistyped s3:/BUCKET would keep the records on the machine that they are meant to outlive.
  if (store !== "" && !/^s3:|:\/\//i.test(store)) return undefined;
  if (store.includes("@"))
    refuse(
      `a ${words.store} must not contain keys; ` +
        "use s3://BUCKET/PATH, and set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY",
    );
  const [, bucket, path = ""] = /^s3:\/\/([a-zA-Z0-9][\w.-]*)((?:\/[\w-][\w.-]*)*)\/?$/.exec(store) ?? [];
  if (bucket === undefined)
    refuse(
      `${JSON.stringify(store)} is no ${words.store}; use a folder, or s3://BUCKET/PATH with letters, digits and . _ -`,
    );
  const endpoint = (
    settings.endpoint ||
    environment["AWS_ENDPOINT_URL_S3"] ||
    environment["AWS_ENDPOINT_URL"] ||
    ""
  ).replace(/\/$/, "");
  if (!/^https?:\/\/[^/@?#]+$/.test(endpoint) || !URL.canParse(endpoint))
    refuse(
      `${store} needs the address of its service, without a path; ` +
        `set ${words.setEndpoint}, such as https://s3.eu-west-1.amazonaws.com`,
    );
  const named = /[/.]s3\.([a-z-]+-\d)\.amazonaws\.com$/.exec(endpoint)?.[1];
  const region =
    settings.region || environment["AWS_REGION"] || environment["AWS_DEFAULT_REGION"] || named || "us-east-1";
  return {
    url: bucketUrl({ endpoint, bucket, addressing }, words.addressing),
    region,
    bucket,
    prefix: path === "" ? "" : `${path.slice(1)}/`,
  };
}

function refuse(message: string): never {
  throw new QuireError("INVALID_SETTING", message);
}
