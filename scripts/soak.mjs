// `npm run test:soak -- [options]`: checks that real brokers lose nothing and do not grow during an hour of use.
import "./build.mjs";

await import("../dist/test/soak/run-soak.js");
