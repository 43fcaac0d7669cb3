// `npm run test:kafka -- [options]`: runs real Kafka clients against a cluster whose brokers are killed.
import "./build.mjs";

await import("../dist/test/kafka-clients/run-clients.js");
