// `npm run test:rocketmq -- [options]`: runs real RocketMQ clients against a cluster whose brokers are killed.
import "./build.mjs";

await import("../dist/test/rocketmq-clients/run-clients.js");
