/** A deliberate mistake in the code. The simulation must find it. */
export interface Mutant {
  readonly part: Part;
  readonly name: string;
  readonly edits: readonly Edit[];
  /** Only in consensus and storage: the test that finds the mistake, if the simulation seldom or never does. */
  readonly leftTo?: string;
  /** The features of the mixed runs that find it. Without them, the workload of its part runs. */
  readonly mix?: readonly string[];
}

export interface Edit {
  /** Relative to the project's folder. */
  readonly file: string;
  /** Code without types that occurs exactly once in the file, and its replacement. */
  readonly find: string;
  readonly replace: string;
}

export const PARTS = [
  "consensus",
  "storage",
  "replica",
  "cluster",
  "broker",
  "client",
  "groups",
  "queues",
  "transactions",
  "compaction",
  "amqp",
  "mqtt",
  "rocketmq",
  "jobs",
  "operations",
  "tiers",
  "growth",
  "kafka",
  "access",
] as const;
export type Part = (typeof PARTS)[number];

type EditList = readonly (readonly [file: string, find: string, replace: string])[];

/** Returns a function that creates the mistakes of a part. Its files are relative to `src/`. */
export const mutantsOf =
  (part: Part) =>
  (name: string, ...edits: EditList): Mutant => ({
    part,
    name,
    edits: edits.map(([file, find, replace]) => ({ file: `src/${file}`, find, replace })),
  });

/** Leaves a mistake to a test or a folder of tests, which must fail because of it. */
export const leftTo = (tests: string, mutant: Mutant): Mutant => ({ ...mutant, leftTo: tests });

/** Leaves a mistake to random mixed runs with these features and faults. */
export const inMix = (mix: readonly string[], mutant: Mutant): Mutant => ({ ...mutant, mix });
