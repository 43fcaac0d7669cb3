import { QuireError } from "../../base/errors.ts";

export const ADDRESSING_STYLES = ["auto", "path", "virtual"] as const;
export type Addressing = (typeof ADDRESSING_STYLES)[number];

/**
 * Amazon prefers virtual hosts, and Alibaba and Tencent refuse paths. Other services often have no DNS names for their
 * buckets.
 */
const VIRTUAL_SERVICES =
  /^(s3([.-][\w.-]+)?\.amazonaws\.com(\.cn)?|(s3\.)?oss-[\w-]+\.aliyuncs\.com|cos\.[\w-]+\.myqcloud\.com)$/;

/** Returns the URL below which a bucket has its objects. @throws QuireError INVALID_SETTING */
export function bucketUrl(
  {
    endpoint,
    bucket,
    addressing,
  }: { readonly endpoint: string; readonly bucket: string; readonly addressing: Addressing },
  setting = "--s3-addressing",
): string {
  const { protocol, host, hostname } = new URL(endpoint);
  const hasBucket = hostname.startsWith(`${bucket}.`);
  if (addressing === "auto" && hasBucket && VIRTUAL_SERVICES.test(hostname.slice(bucket.length + 1))) return endpoint;
  // The certificate of a service covers only one further label, and a host name has neither capitals nor underscores.
  const isVirtual =
    addressing === "auto" ? VIRTUAL_SERVICES.test(hostname) && /^[a-z\d-]+$/.test(bucket) : addressing === "virtual";
  if (!isVirtual) return `${endpoint}/${bucket}`;
  const url = hasBucket && addressing === "virtual" ? endpoint : `${protocol}//${bucket}.${host}`;
  if (URL.canParse(url)) return url;
  throw new QuireError(
    "INVALID_SETTING",
    `${setting} virtual needs an endpoint with a host name, not ${endpoint}; use ${setting} path`,
  );
}
