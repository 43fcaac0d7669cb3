import { type Mutant, mutantsOf } from "./mutant.ts";

const mutant = mutantsOf("groups");

/** Mistakes in the code of consumer groups, in all folders. */
export const groupMutants: readonly Mutant[] = [
  mutant(
    "a commit from an older generation is accepted",
    [
      "core/broker/group-offsets/group-offset-table.ts",
      "known !== undefined && known.generation > generation",
      "false",
    ],
    [
      "core/broker/group-offsets/local-group-offsets.ts",
      "if (known !== undefined && known.generation > generation)",
      "if (false)",
    ],
    [
      "core/broker/group-offsets/group-owners.ts",
      "if (owner?.memberId === request.memberId && owner.generation === request.generation)",
      "if (true)",
    ],
  ),
  mutant(
    "a commit below the committed offset takes effect",
    [
      "core/broker/group-offsets/group-offset-table.ts",
      'change.kind === "reset" ? committed !== known.offset : committed > known.offset',
      "committed !== known.offset",
    ],
    [
      "core/broker/group-offsets/local-group-offsets.ts",
      "&& commit.offset <= known.offset;",
      "&& commit.offset === known.offset;",
    ],
  ),
  mutant("a new owner starts without a claim", [
    "core/broker/group-offsets/local-group-offsets.ts",
    'await this.#write(writer, query, [{ kind: "claim", group: query.group, generation, since: begunAfter }]);',
    "return { committedMs: 0, ...known, generation, offset: known?.offset };",
  ]),
  mutant("a snapshot does not contain the offsets of consumer groups", [
    "core/broker/group-offsets/group-offset-table.ts",
    "return this.size === 0;",
    "return true;",
  ]),
  mutant("the offsets of an existing group are removed", [
    "core/broker/group-offsets/group-owners.ts",
    "generation <= (groups.group(group)?.begunAfter ?? groups.newestGeneration)",
    "generation <= groups.newestGeneration",
  ]),
  mutant("coordinators change a group without comparing versions", [
    "core/cluster/metadata/group-change.ts",
    "if (change.version !== version)",
    "if (false)",
  ]),
  mutant("a partition gets a new owner before the old one has released it", [
    "core/broker/groups/group-runner.ts",
    "mayHold: (memberId, id) => this.#members.session(memberId)?.mayHold(id) ?? true,",
    "mayHold: () => false,",
  ]),
  mutant(
    "offsets are reset while a group has members",
    ["server/routing/reset-offsets.ts", "if (group !== undefined && group.members.size > 0)", "if (false)"],
    ["core/cluster/metadata/group-change.ts", "if (change.newGeneration === true && members.size > 0)", "if (false)"],
    ["core/broker/group-offsets/group-owners.ts", "if (members.size > 0) {", "if (false) {"],
  ),
  mutant("with commits after processing, a record is committed too early", [
    "client/consume/partition-processor.ts",
    "return this.#parts.runner.handle(record, this);",
    "this.#handled(record.offset, record.offset + 1);\n        return this.#parts.runner.handle(record, this);",
  ]),
  mutant("with commits before processing, a record is processed too early", [
    "client/consume/partition-processor.ts",
    "await commits.commit(ahead);",
    "void commits.commit(ahead).catch(() => { });",
  ]),
];
