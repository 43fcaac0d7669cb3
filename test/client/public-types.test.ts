import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";

const INDEX = new URL("../../dist/src/client/index.d.ts", import.meta.url);

/** Returns the declaration files that the public index needs, and the packages that they import. */
function modulesOfTypes(): { files: string[]; packages: string[] } {
  const files = new Set([INDEX.href]);
  const packages = new Set<string>();
  // Iterating a set includes the elements that are added meanwhile.
  for (const file of files) {
    for (const [, specifier = ""] of readFileSync(new URL(file), "utf8").matchAll(/(?:from |import\()"([^"]+)"/g)) {
      if (specifier.startsWith(".")) files.add(new URL(specifier.replace(/\.js$/, ".d.ts"), file).href);
      else packages.add(specifier);
    }
  }
  return { files: [...files], packages: [...packages] };
}

test("the public types need no other package and no generated types", () => {
  const { files, packages } = modulesOfTypes();
  assert.ok(files.length > 20);
  assert.deepEqual(packages, []);
  assert.deepEqual(
    files.filter((file) => file.includes("/generated")),
    [],
  );
});
