// Three thermometers. They know only MQTT, and continue on another broker when theirs dies.
import { connect } from "mqtt";

const { MQTT_PORTS = "1883,1884,1885" } = process.env;
const servers = MQTT_PORTS.split(",").map((port) => ({ host: "127.0.0.1", port: Number(port) }));

for (const [room, usual] of Object.entries({ cellar: 12, kitchen: 21, roof: 28 })) {
  const sensor = connect({ servers, clientId: `thermometer-${room}`, clean: false, reconnectOnConnackError: true });
  sensor.on("connect", () => console.log(`${room}: connected`));
  sensor.on("error", (error) => console.error(`${room}: ${error.message}; trying the next broker`));
  // The broker retains the last value of each name, so a page that opens later shows it at once.
  setInterval(
    () => sensor.publish(`rooms/${room}/celsius`, (usual + 2 * Math.random()).toFixed(1), { qos: 1, retain: true }),
    1_000,
  );
}
