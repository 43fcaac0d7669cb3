// Makes the tarballs of the two npm packages from a finished build.
import { cpSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { declarationsOf } from "../build/declarations.mjs";
import { write } from "../build/files.mjs";
import { libraryFiles } from "../build/libraries.mjs";
import { packageCode } from "../build/package-code.mjs";
import { publicDeclarations } from "../build/public-declarations.mjs";
import { readManifest, root, run } from "../lib/project.mjs";

const CLIENT_NAME = "quiremq-client";
const CLIENT_EXPORTS = [".", "./outbox", "./fastify", "./nestjs", "./package.json"];
const CLIENT_LIBRARIES = ["grpc"];
/** The client hides these imports from bundlers. They are native, and only make it faster. */
const ACCELERATORS = ["lz4-napi", "@node-rs/crc32"];

/** Returns the path of the tarball. @param {string} destination */
export const packQuire = (destination) => pack(root, readManifest(), destination);

/** Returns the path of the tarball. @param {string} destination */
export async function packClient(destination) {
  const { version, license, type, engines, main, types, typesVersions, dependencies, peerDependencies, ...whole } =
    readManifest();
  const exports = pick(whole.exports, (path) => CLIENT_EXPORTS.includes(path));
  const { files, packages } = await packageCode(
    { exports, dependencies, peerDependencies },
    { libraries: CLIENT_LIBRARIES },
  );
  // Strict package managers let the client import an accelerator only if it is a peer.
  const peers = { ...peerDependencies, ...pick(dependencies, (name) => ACCELERATORS.includes(name)) };
  const manifest = {
    name: CLIENT_NAME,
    version,
    description: "The TypeScript client of the message broker Quire, without the broker or native modules.",
    license,
    type,
    engines,
    exports,
    main,
    types,
    typesVersions: { "*": pick(typesVersions["*"], (name) => `./${name}` in exports) },
    dependencies: pick(dependencies, (name) => packages.has(name)),
    peerDependencies: peers,
    peerDependenciesMeta: Object.fromEntries(Object.keys(peers).map((name) => [name, { optional: true }])),
  };
  const declarations = publicDeclarations(declarationsOf(exports), root);
  const folder = mkdtempSync(join(tmpdir(), "quire-client-"));
  process.on("exit", () => rmSync(folder, { recursive: true, force: true }));
  for (const [path, text] of [...files, ...declarations, ...(await libraryFiles(CLIENT_LIBRARIES))])
    write(join(folder, path), text);
  cpSync(join(root, "LICENSE"), join(folder, "LICENSE"));
  cpSync(join(root, "scripts/release/client-readme.md"), join(folder, "README.md"));
  write(join(folder, "package.json"), `${JSON.stringify(manifest, undefined, 2)}\n`);
  return pack(folder, manifest, destination);
}

/** @param {string} folder @param {{ name: string, version: string }} manifest @param {string} destination */
function pack(folder, { name, version }, destination) {
  run("npm", ["pack", folder, "--ignore-scripts", "--loglevel=error", "--pack-destination", resolve(destination)], {
    quiet: true,
  });
  return resolve(destination, `${name}-${version}.tgz`);
}

/** @param {object} object @param {(key: string) => boolean} isKept */
const pick = (object, isKept) => Object.fromEntries(Object.entries(object).filter(([key]) => isKept(key)));
