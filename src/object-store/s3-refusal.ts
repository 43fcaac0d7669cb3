/** Tells the answers of an S3 service from its refusals. s3mini takes every 200 for a success, and most 404s for a missing object. */
import { fitText, printable } from "../base/text/fit-text.js";

/**
 * The codes that are worth a retry whatever their status. The AWS SDKs for JavaScript and Go retry those for timeouts and throttling, and botocore also
 * BadDigest. IncompleteBody means that the upload was cut, and the S3 reference advises a retry of OperationAborted.
 */
const TRANSIENT_CODE =
  /^(RequestTimeout|SlowDown|Throttl|RequestThrottled|TooManyRequests|(Request|Bandwidth|)LimitExceeded|PriorRequestNotComplete|BadDigest|IncompleteBody|OperationAborted)/;
const ERROR_DOCUMENT = /^\s*(<\?xml[^>]*>\s*)?<Error[\s>]/;
const ERROR_BYTES_MAX = 16_384;
const MESSAGE_COLUMNS_MAX = 300;
const ENTITIES: Readonly<Record<string, string>> = { lt: "<", gt: ">", amp: "&", quot: '"', apos: "'", "#34": '"', "#39": "'" };

export class S3Refusal extends Error {
  readonly status: number;
  /** The error code of the service, such as NoSuchKey. Empty if the answer has none. */
  readonly code: string;
  /** The region of the bucket. Empty if the answer does not name it. */
  readonly region: string;
  readonly retryAfterMs: number;

  /** @param text the body of the response */
  constructor({ status, headers }: Response, text: string, message = elementOf(text, "Message")) {
    const code = elementOf(text, "Code");
    super(`${status} ${code}`.trimEnd() + (message === "" || message === code ? "" : ` (${message})`));
    this.status = status;
    this.code = code;
    this.region = shown(headers.get("x-amz-bucket-region") ?? "") || elementOf(text, "Region");
    this.retryAfterMs = 1_000 * (Number(headers.get("retry-after")) || 0);
  }

  /** Like the AWS SDKs, this counts an error in an answer with status 200 as an internal error. 501 means that the service lacks a feature. */
  get isTransient(): boolean {
    const { status, code } = this;
    return status < 300 || status === 408 || status === 429 || (status >= 500 && status !== 501) || TRANSIENT_CODE.test(code);
  }
}

/** Reads a response to its end, which frees its connection, and returns an equal one. @throws S3Refusal */
export async function checkedResponse(response: Response, { isListing }: { readonly isListing: boolean }): Promise<Response> {
  const body = Buffer.from(await response.arrayBuffer());
  const head = body.toString("utf8", 0, ERROR_BYTES_MAX);
  // No file of a backup begins like an XML document.
  if (!response.ok || ERROR_DOCUMENT.test(head)) throw new S3Refusal(response, head);
  // `prune` would delete the chunks of every backup that a listing lacks.
  if (isListing && !isWholePage(body.toString())) throw new S3Refusal(response, "", "no complete list of objects");
  return new Response(body.length === 0 ? null : body, { status: response.status, headers: response.headers });
}

const isWholePage = (xml: string): boolean =>
  /(<\/ListBucketResult>|<ListBucketResult[^>]*\/>)\s*$/.test(xml) && (!xml.includes("<IsTruncated>true<") || /<NextContinuationToken>[^<]/.test(xml));

function elementOf(xml: string, name: string): string {
  const text = new RegExp(`<${name}>([^<]*)</${name}>`).exec(xml)?.[1] ?? "";
  return shown(text.replace(/&(#?\w+);/g, (entity, key: string) => (Object.hasOwn(ENTITIES, key) ? (ENTITIES[key] as string) : entity)));
}

const shown = (text: string): string => fitText(printable(text.replace(/\s+/g, " ").trim()), MESSAGE_COLUMNS_MAX);
