// `npm run scale -- [--brokers 50] [--partitions 100000]`: measures the control plane of a large cluster.
import "./build.mjs";

await import("../dist/scripts/scale/main.js");
