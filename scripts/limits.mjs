// `npm run limits -- [NAME…] [options]`: tries the limits of the manual on real brokers.
import "./build.mjs";

await import("../dist/scripts/limits/main.js");
