/** The command `npm run suite clients mqtt`. The README of this folder describes it. */
import {
  condaPackage,
  installation,
  mavenJars,
  nodePackages,
  ownDependency,
  pythonPackages,
} from "../support/outside-clients/installation.ts";
import { runSuites } from "../support/outside-clients/run-suites.ts";
import { MOSQUITTO, withMosquitto } from "./mosquitto.ts";
import { sourceOf } from "./source-of.ts";

const HOME_ASSISTANT = "2027.1.1";

/** Home Assistant has no build for Python 3.15 yet. It would install the libraries of its integrations at its start. */
const homeAssistant = installation({
  name: "homeassistant",
  version: HOME_ASSISTANT,
  tools: ["micromamba"],
  commands: (folder) => [
    [
      "micromamba",
      "create",
      "-y",
      "-q",
      "-p",
      `${folder}/python`,
      "--override-channels",
      "-c",
      "conda-forge",
      "python=3.14",
      "pip",
    ],
    [
      ...[`${folder}/python/bin/python`, "-m", "pip", "install", "-q", "--no-compile"],
      ...[`homeassistant==${HOME_ASSISTANT}`, "paho-mqtt==2.1.0", "aiohasupervisor==0.12.0"],
    ],
    // This compiles only the needed modules, of many thousands.
    [`${folder}/python/bin/python`, "-Ic", "import homeassistant.bootstrap, homeassistant.components.mqtt.config_flow"],
  ],
});

await runSuites("MQTT", import.meta.url, {
  mqttjs: [ownDependency("mqtt"), "mqttjs"],
  paho: [pythonPackages("paho-mqtt==2.2.1"), "paho"],
  mosquitto: [MOSQUITTO, "mosquitto"],
  hivemq: [
    mavenJars(sourceOf("java/pom.xml"), "hivemq-mqtt-client", "1.4.2", sourceOf("java/HiveDriver.java")),
    "hivemq",
  ],
  original: [withMosquitto(condaPackage("rabbitmq-server", "4.2.5")), "original"],
  bridge: [MOSQUITTO, "bridge"],
  "node-red": [withMosquitto(nodePackages("node-red@5.0.12")), "node-red"],
  homeassistant: [withMosquitto(homeAssistant), "home-assistant"],
  sparkplug: [withMosquitto(nodePackages("sparkplug-client@3.2.4")), "sparkplug"],
  exporter: [withMosquitto(pythonPackages("mqtt-exporter==1.12.1")), "exporter"],
});
