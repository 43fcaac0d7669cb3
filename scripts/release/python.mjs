/** Makes the files of the Python package. */
import { join } from "node:path";
import { root, run } from "../lib/project.mjs";

/**
 * Writes the source distribution, and the wheel that is built from it, into `destination`.
 * @param {string} destination
 * @param {string} work a temporary folder
 */
export function packPython(destination, work) {
  const python = join(work, "python", "bin", "python");
  run("python3", ["-m", "venv", join(work, "python")], { quiet: true });
  run(python, ["-m", "pip", "install", "-q", "build"], { quiet: true });
  run(python, ["-m", "build", "--outdir", destination, join(root, "python")], { quiet: true });
}
