/** The manual's tables of the TypeScript client's options, made from the comments that editors show for them. */
import { readFileSync } from "node:fs";
import { type Comment, type Node, parseSync } from "oxc-parser";
import { assert } from "../../src/base/assert.ts";
import { code, type Page, page, table } from "./page.ts";

/** An interface, or a constant whose properties are options. */
interface Declaration {
  /** Relative to src, without the extension. */
  readonly file: string;
  readonly name: string;
  /** The option that contains these options. */
  readonly within?: string;
}

interface Section {
  readonly title: string;
  readonly introduction?: string;
  readonly declarations: readonly Declaration[];
}

const CONNECT = "client/options/connect-options";
const SECURITY = "client/options/security-options";
const CONSUME = "client/consume/consume-options";
const REQUEST = "client/request/request-options";
const WORK = "client/queue/work-options";

const SECTIONS: readonly Section[] = [
  {
    title: "`connect`",
    declarations: [
      { file: CONNECT, name: "ConnectOptions" },
      { file: SECURITY, name: "SecurityOptions" },
      { file: SECURITY, name: "TlsOptions", within: "tls" },
      { file: CONNECT, name: "NUMBERS" },
    ],
  },
  {
    title: "`send`",
    declarations: [
      { file: "client/produce/send-options", name: "SendOptions" },
      { file: "client/produce/send-job-options", name: "SendJobOptions" },
    ],
  },
  { title: "`read`", declarations: [{ file: "client/read/read-options", name: "ReadOptions" }] },
  {
    title: "`consume`",
    declarations: [
      { file: CONSUME, name: "ConsumeOptions" },
      { file: CONSUME, name: "RetryOptions", within: "retries" },
    ],
  },
  {
    title: "`work`",
    introduction: "`work` also accepts the [settings of its queue group](#queue-groups).",
    declarations: [{ file: WORK, name: "WorkOptions" }],
  },
  {
    title: "`workBatches`",
    introduction: "`workBatches` also accepts the options of `work`.",
    declarations: [{ file: "client/queue/batch-options", name: "WorkBatchesOptions" }],
  },
  {
    title: "Queue groups",
    introduction:
      "The cluster stores these settings, and they apply to all workers of the group. `tenantLimits` has the same " +
      "options as `limits`.",
    declarations: [
      { file: WORK, name: "QueueOptions" },
      { file: WORK, name: "QueueRetries", within: "retries" },
      { file: WORK, name: "KeepFinished", within: "keepFinished" },
      { file: WORK, name: "QueueLimits", within: "limits" },
    ],
  },
  {
    title: "`schedule`",
    introduction: "`schedule` also accepts the options `key`, `headers`, `priority` and `tenant` of `send`.",
    declarations: [{ file: "client/queue/schedules", name: "ScheduleOptions" }],
  },
  {
    title: "`request`",
    introduction: "`request` also accepts `headers`.",
    declarations: [{ file: REQUEST, name: "RequestOptions" }],
  },
  {
    title: "`respond`",
    introduction:
      "`respond` also accepts the options `order`, `limits`, `leaseMs`, `blockedMsMax`, `clientId` and `signal` of " +
      "`work`.",
    declarations: [{ file: REQUEST, name: "RespondOptions" }],
  },
  { title: "`table`", declarations: [{ file: "client/table/table-options", name: "TableOptions" }] },
  { title: "`new Outbox`", declarations: [{ file: "client/outbox/outbox", name: "OutboxOptions" }] },
  { title: "`relay`", declarations: [{ file: "client/outbox/relay-options", name: "RelayOptions" }] },
  { title: "`startTestCluster`", declarations: [{ file: "testing/test-cluster", name: "TestClusterOptions" }] },
];

/** Returns the members of the interface or constant with this name, or undefined if `node` is something else. */
function membersOf(node: Node | null | undefined, name: string): readonly Node[] | undefined {
  switch (node?.type) {
    case "ExportNamedDeclaration":
      return membersOf(node.declaration, name);
    case "TSInterfaceDeclaration":
      return node.id.name === name ? node.body.body : undefined;
    case "VariableDeclaration":
      return membersOf(node.declarations.find(({ id }) => id.type === "Identifier" && id.name === name)?.init, name);
    case "TSSatisfiesExpression":
    case "TSAsExpression":
      return membersOf(node.expression, name);
    case "ObjectExpression":
      return node.properties;
    default:
      return undefined;
  }
}

/** Turns a comment into one line. A table cell cannot contain a list, so each item begins after a line break. */
const cellOf = ({ value }: Comment): string =>
  value
    .replace(/^\*\s*(\* (- )?)?/, "")
    .replaceAll(/\n\s*\* - |\n\s*\*\n\s*\* /g, "<br>")
    .replaceAll(/\n\s*\*? */g, " ")
    .trim();

/** Omits options without a comment. The introduction of their section names them, or their parts have rows. */
function rowsOf({ file, name, within }: Declaration): string[][] {
  const path = `src/${file}.ts`;
  const source = readFileSync(path, "utf8").replaceAll("\r\n", "\n");
  const { program, comments } = parseSync(path, source);
  const commentOf = ({ start }: Node): Comment[] =>
    comments.filter(({ end }) => end <= start && source.slice(end, start).trim() === "");

  /** Returns the type aliases of this file that a member names. Their comments explain an option's choices. */
  function aliasesIn(member: Node): Node[] {
    const words = source.slice(member.start, member.end).split(/\W+/);
    return program.body.filter(
      (statement) =>
        statement.type === "ExportNamedDeclaration" &&
        statement.declaration?.type === "TSTypeAliasDeclaration" &&
        words.includes(statement.declaration.id.name),
    );
  }

  const members = program.body.flatMap((statement) => membersOf(statement, name) ?? []);
  assert(members.length > 0, `${path} declares ${name}`);
  return members.flatMap((member) => {
    assert("key" in member && member.key.type === "Identifier", `each member of ${name} has a plain name`);
    const option = within === undefined ? member.key.name : `${within}.${member.key.name}`;
    const own = commentOf(member).map(cellOf);
    // The first sentence of an alias says what the option's own comment has said.
    const ofAliases = aliasesIn(member)
      .flatMap(commentOf)
      .map((comment) => (own.length === 0 ? cellOf(comment) : cellOf(comment).replace(/^[A-Z].*?\.(<br>| |$)/, "")));
    const meaning = [...own, ...ofAliases].filter((text) => text !== "").join("<br>");
    return meaning === "" ? [] : [[code(option), meaning]];
  });
}

export const clientOptionsPage = (): Page =>
  page({ path: "docs/reference/client-options.md", title: "Options of the TypeScript client" }, [
    "The [client reference](docs/reference/client.md) and the [job reference](docs/reference/jobs.md) cover limits " +
      "and edge cases.",
    ...SECTIONS.flatMap(({ title, introduction, declarations }) => [
      `## ${title}`,
      ...(introduction === undefined ? [] : [introduction]),
      table(["Option", "Meaning"], declarations.flatMap(rowsOf)),
    ]),
  ]);
