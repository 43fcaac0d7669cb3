/**
 * The files of a destination that contain JSON have two lines: the format with the checksum of the second line, and the
 * content.
 */
import { createHash } from "node:crypto";
import { QuireError } from "../../base/errors.ts";

/**
 * The format that is written. Each format has only added optional fields to the one before, so one reader serves all of
 * them. A new number makes an earlier release refuse a backup of which it would lose a part.
 */
const FORMAT = 6;

export const sha256 = (bytes: Uint8Array): string => createHash("sha256").update(bytes).digest("hex");

/** @throws QuireError UNSUPPORTED if the content is longer than a string can be */
export function encodeDocument(content: object): Buffer {
  const line = lineOf(content);
  return Buffer.concat([Buffer.from(`${JSON.stringify({ format: FORMAT, sha256: sha256(line) })}\n`), line]);
}

/**
 * @param name names the file in errors
 * @throws QuireError BACKUP_DAMAGED; UNSUPPORTED for the format of a newer release
 */
export function decodeDocument<Content>(name: string, bytes: Buffer): Content {
  const line = bytes.subarray(bytes.indexOf("\n") + 1);
  const { format, sha256: stated } = (parse(bytes.subarray(0, bytes.length - line.length)) ?? {}) as {
    format?: unknown;
    sha256?: unknown;
  };
  if (typeof format === "number" && format > FORMAT) {
    throw new QuireError(
      "UNSUPPORTED",
      `${name} has format ${format}, and this release knows formats up to ${FORMAT}; ` +
        "use the release that wrote it",
    );
  }
  const isKnownFormat = Number.isInteger(format) && (format as number) >= 1;
  const content = isKnownFormat && stated === sha256(line) ? parse(line) : undefined;
  if (typeof content === "object" && content !== null) return content as Content;
  throw new QuireError(
    "BACKUP_DAMAGED",
    `${name} does not match its checksum; replace it with a good copy, or delete it`,
  );
}

function lineOf(content: object): Buffer {
  try {
    return Buffer.from(`${JSON.stringify(content)}\n`);
  } catch (cause) {
    if (!(cause instanceof RangeError)) throw cause;
    throw new QuireError(
      "UNSUPPORTED",
      "the list of the backup's chunks exceeds 512 MiB; use --topic to spread the topics over several destinations",
      {
        cause,
      },
    );
  }
}

function parse(bytes: Buffer): unknown {
  try {
    return JSON.parse(bytes.toString());
  } catch {
    return undefined;
  }
}
