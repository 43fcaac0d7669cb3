// `npm run test:python -- [--oldest] [PYTEST ARGUMENT]…`: checks and tests the Python package. Needs Python and bash.
import "./build.mjs";
import { run } from "./lib/project.mjs";

run("bash", ["python/check.sh", ...process.argv.slice(2)]);
