import { QuireError } from "../../../base/errors.ts";
import type { MetadataCommand } from "./metadata-sections.ts";

/** Commands of version 1, from feature level 1, have a time of their own instead of that of their log entry. */
const VERSION = 2;

/**
 * Encodes a command as JSON, with the version of the format as `version`. A command must not have a field with this
 * name.
 */
export const encodeCommand = <Command extends { readonly kind: string } = MetadataCommand>(
  command: NoInfer<Command> & { readonly version?: never },
): Buffer => Buffer.from(JSON.stringify({ ...command, version: VERSION }));

/** @throws QuireError UNSUPPORTED for a version of a newer release */
export function decodeCommand(body: Buffer): MetadataCommand {
  const { version, ...command } = JSON.parse(body.toString()) as { version: number } & MetadataCommand;
  if (!(version >= 1 && version <= VERSION)) throw unknownCommand(command.kind, version);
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
