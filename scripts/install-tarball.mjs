// `node scripts/install-tarball.mjs TARBALL FOLDER`: installs the output of `npm pack` with its dependencies. The
// Dockerfile uses it.
import { installTarball } from "./lib/install-tarball.mjs";

const [tarball, folder] = process.argv.slice(2);
if (tarball === undefined || folder === undefined) {
  console.error("usage: node scripts/install-tarball.mjs TARBALL FOLDER");
  process.exit(2);
}
installTarball(tarball, folder);
