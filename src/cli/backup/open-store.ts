import { QuireError } from "../../base/errors.ts";
import { ADDRESSING_STYLES, type Addressing } from "../../core/object-store/bucket-url.ts";
import { credentialsOf } from "../../core/object-store/credentials.ts";
import { FolderStore } from "../../core/object-store/folder-store.ts";
import { locateBucket } from "../../core/object-store/locate-bucket.ts";
import type { Store } from "../../core/object-store/store.ts";
import { BACKUP_USE } from "../../core/object-store/store-use.ts";

export const destinationArgument = {
  destination: { type: "string", demandOption: true, describe: "A folder, or s3://BUCKET/PATH" },
} as const;

export const storeOptions = {
  "s3-endpoint": {
    type: "string",
    requiresArg: true,
    describe:
      "Address of the S3 service. Default: AWS_ENDPOINT_URL. " +
      "The keys come from AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, a profile or a role, " +
      "the region from AWS_REGION",
  },
  "s3-addressing": {
    choices: ADDRESSING_STYLES,
    requiresArg: true,
    describe:
      "Whether the bucket is part of the path or of the host name (virtual). " +
      "Default: auto, which is virtual at Amazon, Alibaba and Tencent",
  },
} as const;

export interface StoreArgs {
  readonly destination: string;
  readonly "s3-endpoint"?: string | undefined;
  readonly "s3-addressing"?: Addressing | undefined;
}

/** Sends no request to the store and creates nothing. @throws QuireError INVALID_SETTING */
export async function openStore(args: StoreArgs, environment: NodeJS.ProcessEnv = process.env): Promise<Store> {
  const { destination: store, "s3-endpoint": endpoint, "s3-addressing": addressing } = args;
  const bucket = locateBucket({ store, endpoint, addressing }, environment, BACKUP_USE);
  if (bucket === undefined) return new FolderStore(store);
  const credentials = credentialsOf(environment, bucket.region);
  await credentials.keys().catch((cause: Error) => {
    throw new QuireError("INVALID_SETTING", `${store} needs keys; ${cause.message}`, { cause });
  });
  const { S3Store } = await import("../../core/object-store/s3-store.ts");
  return new S3Store({ ...bucket, credentials, use: BACKUP_USE });
}
