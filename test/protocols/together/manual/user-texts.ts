/** Collects the texts that users read: the manual, the deployment files, and the strings of the source. */
import { readdirSync, readFileSync } from "node:fs";
import { parseSync, Visitor } from "oxc-parser";

/** Stands for a part of a text that is computed. */
export const HOLE = "…";

export interface UserText {
  readonly file: string;
  readonly text: string;
  /** Whether the text is a line for a shell, and not prose. */
  readonly isShell: boolean;
}

const filesIn = (folder: string, pattern: RegExp): string[] =>
  readdirSync(folder, { recursive: true, encoding: "utf8" })
    .map((file) => `${folder}/${file.replaceAll("\\", "/")}`)
    .filter((file) => pattern.test(file) && !file.includes("/generated/") && !file.includes("/node_modules/"));

const read = (file: string): string => readFileSync(file, "utf8").replaceAll("\r\n", "\n");

export function userTexts(): UserText[] {
  const pages = [
    "README.md",
    "SECURITY.md",
    ...["docs", "deploy", "examples", "proto"].flatMap((folder) => filesIn(folder, /\.md$/)),
  ];
  const others = [
    ...filesIn("deploy", /(alerts\.yml|NOTES\.txt|quire\.yaml|values\.yaml)$/),
    ...filesIn("proto", /\.proto$/),
  ];
  return [
    ...pages.flatMap(textsOfPage),
    ...others.map((file) => ({ file, text: read(file).replace(/\{\{.*?\}\}/g, HOLE), isShell: false })),
    ...filesIn("src", /\.tsx?$/).flatMap(stringsOf),
  ];
}

function textsOfPage(file: string): UserText[] {
  return read(file)
    .split(/^ *```/m)
    .flatMap((part, at): UserText[] => {
      if (at % 2 === 0)
        return part
          .split(/\n\n|\n(?=[|-])/)
          .map((text) => ({ file, text: text.replaceAll("\n", " "), isShell: false }));
      const [language = "", ...lines] = part.replaceAll("\\\n", "").split("\n");
      return ["", "sh", "bash"].includes(language) ? lines.map((text) => ({ file, text, isShell: true })) : [];
    });
}

function stringsOf(file: string): UserText[] {
  const source = read(file);
  // Parsing takes most of the time, so files that have advice only in comments are skipped.
  if (!/^(?!\s*(?:\/?\*|\/\/)).*(?:quire [a-z$]|--[a-z])/m.test(source)) return [];
  const texts: string[] = [];
  new Visitor({
    Literal: ({ value }) => void (typeof value === "string" && texts.push(value)),
    TemplateLiteral: ({ quasis }) => void texts.push(quasis.map(({ value }) => value.cooked).join(HOLE)),
    JSXElement: ({ children }) =>
      void texts.push(children.map((child) => (child.type === "JSXText" ? child.value : HOLE)).join("")),
  }).visit(parseSync(file, source).program);
  // The examples come from the table of commands, with their computed parts.
  return texts.filter((text) => !text.startsWith("$0")).map((text) => ({ file, text, isShell: false }));
}
