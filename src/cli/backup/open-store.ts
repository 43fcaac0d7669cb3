import { QuireError } from "../../base/errors.js";
import { ADDRESSING_STYLES, type Addressing, bucketUrl } from "../../object-store/bucket-url.js";
import { FolderStore } from "../../object-store/folder-store.js";
import type { Store } from "../../object-store/store.js";

export const destinationArgument = { destination: { type: "string", demandOption: true, describe: "A folder, or s3://BUCKET/PATH" } } as const;

export const storeOptions = {
  "s3-endpoint": {
    type: "string",
    requiresArg: true,
    describe:
      "Address of the S3 service. Default: AWS_ENDPOINT_URL. The keys come from AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, the region from AWS_REGION",
  },
  "s3-addressing": {
    choices: ADDRESSING_STYLES,
    requiresArg: true,
    describe: "Whether the bucket is part of the path or of the host name (virtual). Default: auto, which is virtual at Amazon, Alibaba and Tencent",
  },
} as const;

export interface StoreArgs {
  readonly destination: string;
  readonly "s3-endpoint"?: string | undefined;
  readonly "s3-addressing"?: Addressing | undefined;
}

/** Sends no request and creates nothing. @throws QuireError INVALID_SETTING */
export async function openStore(args: StoreArgs, environment: NodeJS.ProcessEnv = process.env): Promise<Store> {
  const { destination, "s3-endpoint": flag, "s3-addressing": addressing = "auto" } = args;
  if (destination !== "" && !destination.includes("://")) return new FolderStore(destination);
  const [, bucket, path = ""] = /^s3:\/\/([a-z0-9][a-z0-9.-]*)((?:\/[\w-][\w.-]*)*)\/?$/.exec(destination) ?? [];
  if (bucket === undefined) refuse(`${JSON.stringify(destination)} is no destination; use a folder, or s3://BUCKET/PATH with letters, digits and . _ -`);
  const endpoint = (flag || environment["AWS_ENDPOINT_URL_S3"] || environment["AWS_ENDPOINT_URL"] || "").replace(/\/$/, "");
  if (!/^https?:\/\/[^/@?#]+$/.test(endpoint) || !URL.canParse(endpoint)) {
    refuse(
      `${destination} needs the address of its service, without a path; set --s3-endpoint or AWS_ENDPOINT_URL, such as https://s3.eu-west-1.amazonaws.com`,
    );
  }
  const { AWS_ACCESS_KEY_ID: accessKeyId, AWS_SECRET_ACCESS_KEY: secretAccessKey, AWS_SESSION_TOKEN: token } = environment;
  if (!accessKeyId || !secretAccessKey) refuse(`${destination} needs keys; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY`);
  if (token) refuse("AWS_SESSION_TOKEN is set, but temporary credentials are not supported; use the access key of a user");
  const region = environment["AWS_REGION"] || environment["AWS_DEFAULT_REGION"] || "us-east-1";
  const url = bucketUrl({ endpoint, bucket, addressing });
  const { S3Store } = await import("../../object-store/s3-store.js");
  return new S3Store({ url, region, bucket, prefix: path === "" ? "" : `${path.slice(1)}/`, accessKeyId, secretAccessKey });
}

function refuse(message: string): never {
  throw new QuireError("INVALID_SETTING", message);
}
