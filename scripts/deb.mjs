// `npm run deb -- TARBALL [FOLDER]`: makes a Debian package from the output of `npm pack`, for the processor of this
// machine, and prints its path.
import { execFileSync, spawnSync } from "node:child_process";
import {
  chmodSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { readCommandLine } from "./lib/command-line.ts";
import { installTarball } from "./lib/install-tarball.mjs";
import { run } from "./lib/project.mjs";

/** The files of the tarball that the package also has elsewhere, with their places and modes. */
const FILES = [
  ["deploy/quire.service", "lib/systemd/system/quire.service", 0o644],
  ["deploy/debian/quire.yaml", "etc/quire/quire.yaml", 0o644],
  ["deploy/debian/logrotate", "etc/logrotate.d/quire", 0o644],
  ["LICENSE", "usr/share/doc/quire/copyright", 0o644],
  ["deploy/debian/conffiles", "DEBIAN/conffiles", 0o644],
  ...["postinst", "prerm", "postrm"].map((name) => [`deploy/debian/${name}`, `DEBIAN/${name}`, 0o755]),
];

const USAGE = "usage: npm run deb -- TARBALL [FOLDER]; npm pack makes the tarball";

const [tarball, output = "."] = readCommandLine(USAGE, { allowPositionals: true }).positionals;
if (tarball === undefined) refuse(USAGE);
if (!existsSync(tarball)) refuse(`${tarball} does not exist; npm pack makes it`);
if (spawnSync("dpkg-deb", ["--version"]).status !== 0)
  refuse("dpkg-deb is missing; build the package on Debian or Ubuntu");

// The files of the package must be readable for the user quire, whatever the builder's own mask is.
process.umask(0o022);
const work = mkdtempSync(join(tmpdir(), "quire-deb-"));
process.on("exit", () => rmSync(work, { recursive: true, force: true }));
const tree = join(work, "tree");
const program = join(tree, "usr/lib/quire");

const { version, bin } = installTarball(tarball, program);
for (const [source, target, mode] of FILES) {
  copyFileSync(join(program, source), place(target));
  chmodSync(join(tree, target), mode);
}
symlinkSync(`../lib/quire/${bin.quire}`, place("usr/bin/quire"));
symlinkSync("../../../lib/quire/docs", place("usr/share/doc/quire/manual"));

const fields = {
  // Debian sorts a version with ~ before the one without, like npm does with a pre-release.
  VERSION: version.replace("-", "~"),
  ARCHITECTURE: execFileSync("dpkg", ["--print-architecture"], { encoding: "utf8" }).trim(),
  SIZE: String(Number.parseInt(execFileSync("du", ["-sk", tree], { encoding: "utf8" }), 10)),
};
const control = readFileSync(join(program, "deploy/debian/control"), "utf8").replace(
  /@(\w+)@/g,
  (_all, name) => fields[name],
);
writeFileSync(place("DEBIAN/control"), control);
mkdirSync(output, { recursive: true });
const file = resolve(output, `quire_${fields.VERSION}_${fields.ARCHITECTURE}.deb`);
run("dpkg-deb", ["--root-owner-group", "-Zgzip", "-z6", "--build", tree, file], { quiet: true });
console.log(file);

/** Returns where a file of the package belongs, and makes its folder. @param {string} path */
function place(path) {
  mkdirSync(dirname(join(tree, path)), { recursive: true });
  return join(tree, path);
}

/** @param {string} message */
function refuse(message) {
  console.error(message);
  process.exit(2);
}
