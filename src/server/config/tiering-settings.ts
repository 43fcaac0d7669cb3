/** The part of the table in settings.ts for tiered storage. */
import { MIB } from "../../base/limits.ts";
import { bytes, choice, duration, text } from "../../base/settings/kinds.ts";

const SECOND_MS = 1000;
const DAY_MS = 86_400_000;

export const tieringSettings = {
  "tiering.store": text({
    default: "",
    lengthMax: 4_096,
    doc:
      "Store for the history of tiered topics: `s3://BUCKET/PREFIX`, or a folder that all brokers share. " +
      "All brokers need the same one.",
  }),
  "tiering.endpoint": text({
    default: "",
    lengthMax: 1_024,
    doc: "Address of the S3 service. Defaults to `AWS_ENDPOINT_URL_S3` or `AWS_ENDPOINT_URL`.",
  }),
  "tiering.region": text({
    default: "",
    lengthMax: 64,
    doc: "Region of the bucket. Defaults to `AWS_REGION`, the region in an endpoint of Amazon, or us-east-1.",
  }),
  "tiering.addressing": choice({
    default: "auto",
    of: ["auto", "path", "virtual"],
    doc: "Whether the bucket is part of the path or of the host name. auto: virtual at Amazon, Alibaba and Tencent.",
  }),
  "tiering.uploadAfterMs": duration({
    default: 600 * SECOND_MS,
    min: 100,
    max: 7 * DAY_MS,
    doc: "Longest time for which a tiered partition collects records before it uploads them.",
  }),
  "tiering.collectAfterMs": duration({
    default: 3600 * SECOND_MS,
    min: 100,
    max: 7 * DAY_MS,
    doc: "Time after a failed upload or an election at which unused objects are deleted from the store.",
  }),
  "tiering.cacheBytes": bytes({
    default: 128 * MIB,
    min: MIB,
    max: 65_536 * MIB,
    doc: "Memory for records that are read from the store.",
  }),
} as const;
