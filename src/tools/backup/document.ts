/**
 * The files of a destination that contain JSON have two lines: the format with the checksum of the second line, and the
 * content.
 */
import { createHash } from "node:crypto";
import { QuireError } from "../../base/errors.ts";

const FORMAT = 1;
/**
 * The format of a file that lists chunks with hidden batches. A release that knows only format 1 would restore their
 * records for readers.
 */
const HIDDEN_FORMAT = 2;
/**
 * The format of a manifest with AMQP objects. An earlier release would restore the queues as ordinary topics, without
 * their bindings.
 */
const AMQP_FORMAT = 3;
/**
 * The format of a manifest with MQTT. An earlier release would restore no sessions, and its `prune` would delete their
 * files.
 */
const MQTT_FORMAT = 4;
/**
 * The format of a file with the job features, half messages or share groups of level 9. An earlier release would lose
 * results and settings, and leave flows stuck.
 */
const JOBS_FORMAT = 5;
/**
 * The format of a manifest with state of level 10. Release 0.3.0 would stop midway at postponed jobs, and drop authors,
 * growths, queue types, auto-delete and former TTLs.
 */
const LEVEL_10_FORMAT = 6;
const FORMATS = [FORMAT, HIDDEN_FORMAT, AMQP_FORMAT, MQTT_FORMAT, JOBS_FORMAT, LEVEL_10_FORMAT];
const NEWEST_FORMAT = Math.max(...FORMATS);

export const sha256 = (bytes: Uint8Array): string => createHash("sha256").update(bytes).digest("hex");

/** @throws QuireError UNSUPPORTED if the content is longer than a string can be */
export function encodeDocument(
  content: object,
  { hasHidden = false, hasAmqp = false, hasMqtt = false, hasJobFeatures = false, needsLevel10 = false } = {},
): Buffer {
  const line = lineOf(content);
  const format = needsLevel10
    ? LEVEL_10_FORMAT
    : hasJobFeatures
      ? JOBS_FORMAT
      : hasMqtt
        ? MQTT_FORMAT
        : hasAmqp
          ? AMQP_FORMAT
          : hasHidden
            ? HIDDEN_FORMAT
            : FORMAT;
  return Buffer.concat([Buffer.from(`${JSON.stringify({ format, sha256: sha256(line) })}\n`), line]);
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
  if (typeof format === "number" && format > NEWEST_FORMAT) {
    throw new QuireError(
      "UNSUPPORTED",
      `${name} has format ${format}, and this release knows formats up to ${NEWEST_FORMAT}; ` +
        "use the release that wrote it",
    );
  }
  const content = FORMATS.includes(format as number) && stated === sha256(line) ? parse(line) : undefined;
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
