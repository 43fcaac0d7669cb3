// `npm run test:amqp -- [options]`: runs real AMQP clients against a cluster whose brokers are killed.
import "./build.mjs";

await import("../dist/test/amqp-clients/run-clients.js");
