import { freePorts } from "../../src/tools/local-cluster/free-ports.ts";
import { CLIENT_FOLDER } from "../support/outside-clients/client-stage.ts";
import { applicationTests } from "./application.ts";

/** The values below `$SYS/broker` that the manual promises, and that are numbers. */
const STATISTICS = [
  ...["messages", "bytes", "publish/messages"].flatMap((name) => [`${name}/received`, `${name}/sent`]),
  ...[
    "publish/messages/dropped",
    "clients/connected",
    "clients/total",
    "subscriptions/count",
    "retained messages/count",
  ],
];

applicationTests("mqtt-exporter", async (site) => {
  const [httpPort] = await freePorts(1);
  const early = await site.device();
  await early.publish("zigbee2mqtt/cellar", '{"temperature":12.5,"state":"ON"}', { retain: true });
  early.die();
  const main = "from mqtt_exporter.main import run; run()";
  const exporter = site.stage.start("mqtt-exporter", ["python3", "-B", "-c", main], {
    env: {
      PYTHONPATH: CLIENT_FOLDER,
      MQTT_PORT: `${site.port}`,
      MQTT_TOPIC: "#,$SYS/#",
      // By default, it keeps only the first two levels and the last, so most values below $SYS replace each other.
      KEEP_FULL_TOPIC: "true",
      PROMETHEUS_ADDRESS: "127.0.0.1",
      PROMETHEUS_PORT: `${httpPort}`,
    },
  });
  const scrape = async (): Promise<string[]> => {
    const answer = await fetch(`http://127.0.0.1:${httpPort}/metrics`).catch(() => undefined);
    return (await answer?.text())?.split("\n").filter((line) => line.startsWith("mqtt_")) ?? [];
  };
  const shows = (text: string) => async (): Promise<boolean> => (await scrape()).some((line) => line.includes(text));

  await site.rounds(async (number) => {
    const device = await site.device();
    await device.probe(`probes/${number}`, '{"probe":1}', shows(`probes_${number}`));
    for (let humidity = 1; humidity <= 20; humidity += 1)
      await device.publish(`zigbee2mqtt/room${number}`, JSON.stringify({ humidity }));
    await site.stage.until("the last value is shown", shows(`room${number}"} 20.0`));
    // Each new connection counts the retained message again.
    const isStable = (line: string): boolean => line.includes("zigbee2mqtt") && !/_created|total.*cellar/.test(line);
    site.note(`round ${number}`, (await scrape()).filter(isStable).sort());
  });

  for (const name of STATISTICS) {
    const levels = `$sys/broker/${name}`.split("/");
    const series = `mqtt_${levels.pop()}{topic="${levels.join("_")}"}`;
    await site.stage.until(`the exporter has ${series}`, shows(series));
  }
  await exporter.stop();
});
