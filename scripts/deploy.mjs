// `npm run test:deploy -- [options]`: checks and runs the image, the Compose file, the Helm chart and the Debian
// package.
import "./build.mjs";

await import("../dist/test/deploy/artefacts/run-deploy.js");
