import type { CompressionName } from "../../client/index.ts";

export const topicArgument = { topic: { type: "string", demandOption: true, describe: "Name of the topic" } } as const;
export const groupArgument = {
  group: { type: "string", demandOption: true, describe: "Name of the consumer group" },
} as const;

export const jsonOption = { json: { type: "boolean", default: false, describe: "Print JSON, for programs" } } as const;

export const yesOption = {
  yes: {
    type: "boolean",
    alias: "y",
    default: false,
    describe: "Do not ask for confirmation. Scripts are never asked",
  },
} as const;

export const dryRunOption = {
  "dry-run": { type: "boolean", default: false, describe: "Show what would change, and change nothing" },
} as const;

export const prefixOption = {
  prefix: { type: "string", requiresArg: true, default: "", describe: "Only names that begin with this text" },
} as const;

export const partitionsOption = {
  partition: {
    type: "number",
    array: true,
    requiresArg: true,
    describe: "Only this partition; can be given several times",
  },
} as const;

export const compressionOption = {
  choices: ["none", "gzip", "lz4", "zstd"],
  default: "none",
  describe: "Compression of batches",
} as const satisfies {
  readonly choices: readonly CompressionName[];
  readonly default: CompressionName;
  readonly describe: string;
};

export const passwordsOnlyOption = {
  "passwords-only": {
    type: "boolean",
    default: false,
    describe: "Set only the passwords that a restore has left out. Create nothing, and change no rule",
  },
} as const;
