import { QuireError } from "../../../base/errors.ts";
import { OLDEST_FEATURE_LEVEL } from "../../../base/feature-level.ts";
import type { MetadataCommand } from "./metadata-sections.ts";

/**
 * The newest version of the command format. It is used from feature level 2 on, and release 0.1.0 refuses it. From that
 * level on, the time at which the leader appended the log entry is used instead of the times in a command.
 */
const VERSION_MAX = 2;

/**
 * Encodes a command as JSON, with the version of the format as `version`. A command must not have a field with this
 * name.
 */
export const encodeCommand = <Command extends { readonly kind: string } = MetadataCommand>(
  command: NoInfer<Command> & { readonly version?: never },
  featureLevel: number = OLDEST_FEATURE_LEVEL,
): Buffer => Buffer.from(JSON.stringify({ ...command, version: Math.min(featureLevel, VERSION_MAX) }));

/** @throws QuireError UNSUPPORTED for a version of a newer release */
export function decodeCommand(body: Buffer): MetadataCommand {
  const { version, ...command } = JSON.parse(body.toString()) as { version: number } & MetadataCommand;
  if (!(version >= 1 && version <= VERSION_MAX)) throw unknownCommand(command.kind, version);
  return command as MetadataCommand;
}

/** @param version the unsupported version; undefined if the kind of the command is unknown */
export const unknownCommand = (kind: string, version?: number): QuireError =>
  new QuireError(
    "UNSUPPORTED",
    "the cluster metadata has a command " +
      `${JSON.stringify(kind)}${version === undefined ? "" : ` of version ${version}`}, ` +
      "which this broker does not support; upgrade this broker",
  );
