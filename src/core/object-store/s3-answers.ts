/** Reads the answers of an S3 service, and tells them from its refusals. */
import { printable } from "../../base/text/printable.ts";
import type { HttpAnswer } from "./send-http.ts";
import type { ByteRange, StoredFile } from "./store.ts";

/**
 * The codes that are worth a retry whatever their status. The AWS SDKs for JavaScript and Go retry those for timeouts
 * and throttling, and botocore also BadDigest. IncompleteBody means that the upload was cut, and the S3 reference
 * advises a retry of OperationAborted.
 */
const TRANSIENT_CODE =
  /^(RequestTimeout|SlowDown|Throttl|RequestThrottled|TooManyRequests|(Request|Bandwidth|)LimitExceeded|PriorRequestNotComplete|BadDigest|IncompleteBody|OperationAborted)/;
const ERROR_DOCUMENT = /^\s*(<\?xml[^>]*>\s*)?<Error[\s>]/;
const ERROR_BYTES_MAX = 16_384;
const MESSAGE_LENGTH_MAX = 300;
const ENTITIES: Readonly<Record<string, string>> = {
  lt: "<",
  gt: ">",
  amp: "&",
  quot: '"',
  apos: "'",
  "#34": '"',
  "#39": "'",
};

export class S3Refusal extends Error {
  readonly status: number;
  /** The error code of the service, such as NoSuchKey. Empty if the answer has none. */
  readonly code: string;
  /** The region of the bucket. Empty if the answer does not name it. */
  readonly region: string;
  readonly retryAfterMs: number;

  /** @param fault what is wrong with an answer that claims success */
  constructor({ status, headers, body }: HttpAnswer, fault?: string) {
    const text = fault === undefined ? body.toString("utf8", 0, ERROR_BYTES_MAX) : "";
    const message = fault ?? shown(elementOf(text, "Message"));
    const code = shown(elementOf(text, "Code"));
    super(`${status} ${code}`.trimEnd() + (message === "" || message === code ? "" : ` (${message})`));
    this.status = status;
    this.code = code;
    this.region = shown(String(headers["x-amz-bucket-region"] ?? elementOf(text, "Region")));
    this.retryAfterMs = 1_000 * (Number(headers["retry-after"]) || 0);
  }

  /**
   * Ceph answers QuotaExceeded, and MinIO XMinioAdminBucketQuotaExceeded or XMinioStorageFull. 507 is HTTP's
   * "Insufficient Storage".
   */
  get isFull(): boolean {
    return this.status === 507 || (this.status !== 429 && /QuotaExceeded|StorageFull/.test(this.code));
  }

  get isDenial(): boolean {
    return (
      this.status === 401 || this.status === 403 || /^(ExpiredToken|InvalidToken|TokenRefreshRequired)$/.test(this.code)
    );
  }

  /**
   * Like the AWS SDKs, this counts an error in an answer with status 200 as an internal error. 501 means that the
   * service lacks a feature.
   */
  get isTransient(): boolean {
    const { status, code } = this;
    return (
      status < 300 || status === 408 || status === 429 || (status >= 500 && status !== 501) || TRANSIENT_CODE.test(code)
    );
  }
}

/** @throws S3Refusal, like the functions below */
export function checked(answer: HttpAnswer): HttpAnswer {
  // No file that Quire writes begins like an XML document.
  if (answer.status >= 300 || ERROR_DOCUMENT.test(answer.body.toString("utf8", 0, ERROR_BYTES_MAX)))
    throw new S3Refusal(answer);
  return answer;
}

/** Returns fewer bytes than requested only if the object ends there. */
export function rangeOf(answer: HttpAnswer, { from, to }: ByteRange): Buffer {
  const { status, headers, body } = answer;
  if (status === 416) return Buffer.alloc(0);
  // The service has ignored the range. The copy lets go of the rest of the object.
  if (status !== 206) return Buffer.from(checked(answer).body.subarray(from, to));
  const [, first, size] = /^bytes (\d+)-\d+\/(\d+|\*)$/.exec(headers["content-range"] ?? "") ?? [];
  const end = size === "*" ? to : Math.min(to, Number(size));
  if (Number(first) !== from || from + body.length < end)
    throw new S3Refusal(answer, `not the bytes from ${from} to ${to}`);
  return body.subarray(0, to - from);
}

/** The token of the last page is empty. */
export function pageOf(answer: HttpAnswer): { readonly files: StoredFile[]; readonly token: string } {
  const xml = checked(answer).body.toString();
  // `prune` would delete the chunks of every backup that a listing lacks.
  if (!isWholePage(xml)) throw new S3Refusal(answer, "no complete list of objects");
  const files = xml
    .split(/<Contents[\s>]/)
    .slice(1)
    .map((row) => ({
      key: elementOf(row, "Key"),
      bytes: Number(elementOf(row, "Size")),
      modifiedMs: Date.parse(elementOf(row, "LastModified")),
    }));
  if (files.some(({ key }) => key === "")) throw new S3Refusal(answer, "a list with an object that has no key");
  return { files, token: elementOf(xml, "IsTruncated") === "false" ? "" : elementOf(xml, "NextContinuationToken") };
}

const isWholePage = (xml: string): boolean =>
  /(<\/ListBucketResult>|<ListBucketResult[^>]*\/>)\s*$/.test(xml) &&
  (!xml.includes("<IsTruncated>true<") || /<NextContinuationToken>[^<]/.test(xml));

function elementOf(xml: string, name: string): string {
  const text = new RegExp(`<${name}>([^<]*)</${name}>`).exec(xml)?.[1] ?? "";
  return text.replace(/&(#?\w+);/g, (entity, key: string) =>
    Object.hasOwn(ENTITIES, key) ? (ENTITIES[key] as string) : entity,
  );
}

function shown(text: string): string {
  const line = text.replace(/\s+/g, " ").trim();
  return printable(line.length <= MESSAGE_LENGTH_MAX ? line : `${line.slice(0, MESSAGE_LENGTH_MAX - 1)}…`);
}
