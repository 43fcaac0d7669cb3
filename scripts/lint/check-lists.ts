import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { parseSync, Visitor } from "oxc-parser";

/** The core has Kafka's stored batches and producer rules, so a build cannot leave Kafka out. */
export const REMOVABLE_PROTOCOLS = ["amqp", "mqtt", "rocketmq"] as const;

/** The folders whose lists name the protocols. */
export const LISTS = ["src/installed", "test/support/installed"];

/** Returns a list without the lines that name a protocol. */
export function withoutLinesOf(protocol: string, code: string): string {
  const lines = code.split("\n");
  return lines.filter((line) => !line.toLowerCase().includes(protocol)).join("\n");
}

/**
 * Checks that deleting the lines that name a protocol removes all of it from each list, and nothing else. Returns a
 * message for each problem.
 */
export function checkLists(folder: string): string[] {
  const files = readdirSync(folder).filter((file) => file.endsWith(".ts"));
  return files.flatMap((file) => {
    const code = readFileSync(join(folder, file), "utf8");
    return REMOVABLE_PROTOCOLS.flatMap((protocol) =>
      problemsWithout(protocol, file, code).map(
        (problem) =>
          `${folder}/${file} ${problem} without the lines that contain "${protocol}"; ` +
          "give each import and each entry one line with its protocol's name",
      ),
    );
  });
}

function problemsWithout(protocol: string, file: string, code: string): string[] {
  const rest = parseSync(file, withoutLinesOf(protocol, code));
  const others = REMOVABLE_PROTOCOLS.filter((other) => other !== protocol);
  const lines = code.toLowerCase().split("\n");
  if (lines.some((line) => line.includes(protocol) && others.some((other) => line.includes(other))))
    return ["loses another protocol too"];
  if (rest.errors.length > 0) return ["has a syntax error"];
  const used = new Set<string>();
  new Visitor({ Identifier: ({ name }) => void used.add(name) }).visit(rest.program);
  const own = parseSync(file, code).module.staticImports.filter(({ moduleRequest }) =>
    moduleRequest.value.includes(`/protocols/${protocol}/`),
  );
  const names = own.flatMap(({ entries }) => entries.map(({ localName }) => localName.value));
  return names.filter((name) => used.has(name)).map((name) => `still uses ${name}`);
}
