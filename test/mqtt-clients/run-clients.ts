/** The command `npm run test:mqtt`. The README of this folder describes it. */
import { condaPackage, mavenJars, ownDependency, pythonPackages } from "../support/outside-clients/installation.js";
import { runSuites } from "../support/outside-clients/run-suites.js";
import { sourceOf } from "./source-of.js";

await runSuites("MQTT", import.meta.url, {
  mqttjs: [ownDependency("mqtt"), "mqttjs"],
  paho: [pythonPackages("paho-mqtt==2.2.0"), "paho"],
  mosquitto: [condaPackage("mosquitto", "2.0.20"), "mosquitto"],
  hivemq: [
    mavenJars(sourceOf("java/pom.xml"), "hivemq-mqtt-client", "1.4.2", sourceOf("java/HiveDriver.java")),
    "hivemq",
  ],
});
