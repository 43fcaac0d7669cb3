// `npm run test:tiers -- [options]`: tests tiered storage with real brokers and real S3 servers.
import "./build.mjs";

await import("../dist/test/tiers/run-tiers.js");
