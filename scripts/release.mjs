// `npm run release`: makes and checks the files of a release. scripts/release/README.md has the steps before and after
// it.
import { cpSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { readCommandLine } from "./lib/command-line.ts";
import { readManifest, root, run } from "./lib/project.mjs";
import { checksumsOf } from "./release/checksums.mjs";
import { checkInstalled, installInto, installWithPnpm } from "./release/installations.mjs";
import { packClient, packQuire } from "./release/pack.mjs";
import { installWheel, packPython } from "./release/python.mjs";
import { findHelm, outputOf, refuse } from "./release/tools.mjs";

const OUTPUT = join(root, "dist", "release");
const USAGE = `npm run release

Makes both npm packages, the Python package, the source of the image, the Helm chart and the Debian package in
dist/release, and checks them. Publishes nothing.`;

readCommandLine(USAGE);
const changes = outputOf("git", "-C", root, "status", "--short");
if (changes !== "")
  refuse(
    "a release is made from a commit; " +
      `${changes === undefined ? "run this in a clone" : `commit or remove these changes:\n${changes}`}`,
  );
if (outputOf("dpkg-deb", "--version") === undefined)
  refuse("dpkg-deb is missing; make the release on Debian or Ubuntu");
const commit = outputOf("git", "-C", root, "rev-parse", "HEAD");
const helm = findHelm();
const { version } = readManifest();

// The files reach their folder only after all checks.
rmSync(OUTPUT, { recursive: true, force: true });
const work = mkdtempSync(join(tmpdir(), "quire-release-"));
process.on("exit", () => rmSync(work, { recursive: true, force: true }));
const made = join(work, "made");
mkdirSync(made);

console.log("== the npm packages");
await import("./build.mjs");
run(process.execPath, ["test/deploy/versions.test.ts"], { quiet: true });
const tarballs = { quire: packQuire(made), client: await packClient(made) };
const client = installInto(join(work, "client"), [tarballs.client]);
const both = installInto(join(work, "both"), [tarballs.client, tarballs.quire]);

console.log("== the Python package");
packPython(made, work);
const python = installWheel(join(made, `quiremq-${version}-py3-none-any.whl`), work);

console.log("== the source, from which the image is built");
run("git", ["archive", `--output=${join(made, `quire-${version}-source.tar.gz`)}`, commit]);

console.log("== the Helm chart");
run(helm, ["package", "deploy/helm/quire", "--destination", made], { quiet: true });
run(
  helm,
  ["lint", "--strict", join(made, `quire-${version}.tgz`), "--kube-version=1.28.0", "--set=image.repository=quire"],
  { quiet: true },
);

console.log("== the Debian package");
run(process.execPath, ["scripts/deb.mjs", tarballs.quire, made], { quiet: true });
const deb = readdirSync(made).find((name) => name.endsWith(".deb"));
run("dpkg-deb", ["--extract", join(made, deb), join(work, "debian")]);

console.log("== an installation from git, which must equal the tarball");
const fromGit = installInto(join(work, "git"), [`git+${pathToFileURL(root)}#${commit}`]);
run("diff", [
  "--recursive",
  "--brief",
  "--exclude=node_modules",
  ...[both, fromGit].map((project) => join(project, "node_modules", "quiremq")),
]);

console.log("== the installed packages");
checkInstalled({ client, both, programs: [join(work, "debian/usr/bin/quire")] });

console.log("== the first programs, with each kind of installation");
const pnpm = installWithPnpm(work, tarballs);
const inProject = (/** @type {string} */ project) => ({ project, quire: join(project, "node_modules/.bin/quire") });
const installations = {
  npm: inProject(both),
  pnpm: inProject(pnpm),
  "a git URL": inProject(fromGit),
  "the Debian package": { project: both, quire: join(work, "debian/usr/bin/quire") },
};
const checker = "test/release/check-first-programs.ts";
run(process.execPath, ["--test-reporter=spec", checker, JSON.stringify({ installations, python })]);

const checksums = checksumsOf(made);
cpSync(made, OUTPUT, { recursive: true });
writeFileSync(join(OUTPUT, "SHA256SUMS"), checksums);
console.log(`\n${checksums}\nQuire ${version} of commit ${commit} is in ${OUTPUT}.`);
console.log("Nothing is published. The next step is npm run publish-release.");
