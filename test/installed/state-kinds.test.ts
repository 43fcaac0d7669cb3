import assert from "node:assert/strict";
import { test } from "node:test";
import type { MetadataSection } from "../../src/core/cluster/metadata/metadata-section.ts";
import { createSections } from "../../src/core/cluster/metadata/metadata-sections.ts";
import { MetadataState } from "../../src/core/cluster/metadata/metadata-state.ts";
import { installedModules, installedSections } from "../../src/installed/state.ts";
import { stateKinds } from "../../src/installed/state-kinds.ts";
import { founding } from "../core/cluster/examples.ts";

type Section = Pick<MetadataSection, "save" | "restore">;
type Places = Record<"modules" | "fields", readonly string[]>;

/** A section saves many fields only while it has such state, but it looks for all of them in a snapshot. */
function fieldsOf(section: Section): string[] {
  const saved = section.save();
  const fields = new Set(Object.keys(saved));
  const get = (target: object, field: string): unknown => fields.add(field) && Reflect.get(target, field);
  section.restore(new Proxy(saved, { get }) as never);
  assert.ok(fields.size > 0, `${section.constructor.name} has no field in a snapshot`);
  return [...fields];
}

function storedPlaces(
  invented: { readonly modules?: readonly { name: string }[]; readonly sections?: readonly Section[] } = {},
): Places {
  const { protocols: _, ...core } = createSections(founding(1), []);
  const sections = [
    ...Object.values<Section>(core),
    ...installedSections.map((Key) => new Key()),
    ...(invented.sections ?? []),
  ];
  const ofEmptySnapshot = Object.keys(JSON.parse(new MetadataState(founding(1)).snapshot().toString()));
  return {
    modules: [...installedModules, ...(invented.modules ?? [])].map(({ name }) => name),
    fields: [...ofEmptySnapshot, ...sections.flatMap(fieldsOf)],
  };
}

const declared: Places = {
  modules: stateKinds.flatMap(({ storedIn }) => storedIn.modules ?? []),
  fields: stateKinds.flatMap(({ storedIn }) => storedIn.fields ?? []),
};

const without = (all: Places, known: Places): Places => ({
  modules: all.modules.filter((name) => !known.modules.includes(name)),
  fields: all.fields.filter((name) => !known.fields.includes(name)),
});

const NONE: Places = { modules: [], fields: [] };

test("every partition module and every field of a metadata snapshot belongs to a kind", () => {
  const undeclared = without(storedPlaces(), declared);
  assert.deepEqual(
    undeclared,
    NONE,
    `no StateKind has ${JSON.stringify(undeclared)}; see src/tools/state-kinds/README.md`,
  );
});

test("an invented module and an invented field are found, even while the field is not saved", () => {
  const section: Section = { save: () => ({}), restore: ({ bookmarks }: { bookmarks?: unknown }) => void bookmarks };
  assert.deepEqual(without(storedPlaces({ modules: [{ name: "votes" }], sections: [section] }), declared), {
    modules: ["votes"],
    fields: ["bookmarks"],
  });
});

test("no kind names a module or a field that does not exist", () => {
  assert.deepEqual(without(declared, storedPlaces()), NONE);
});

test("no two kinds have the same name, because one search would replace the other", () => {
  assert.equal(new Set(stateKinds.map(({ name }) => name)).size, stateKinds.length);
});
