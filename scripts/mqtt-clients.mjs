// `npm run test:mqtt -- [options]`: runs real MQTT clients against a cluster whose brokers are killed.
import "./build.mjs";

await import("../dist/test/mqtt-clients/run-clients.js");
