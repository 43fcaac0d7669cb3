// Sensor data: temperatures are summarized for each minute in which they were measured, even if they arrive late or out
// of order.
import { connect } from "quiremq";

type Window = { sensor: string; startMs: number; count: number; sum: number; max: number };
const WINDOW_MS = 60_000;
/** How long a window stays open after its end, by the clock of its sensor. */
const GRACE_MS = 10_000;

const { QUIRE_BROKERS = "localhost:9701" } = process.env;
const quire = await connect({ brokers: QUIRE_BROKERS.split(",") });
const readings = quire.topic<number>("sensors.readings");
const minutes = quire.topic<Window>("sensors.minutes");
await readings.create({ partitions: 3, ifNotExists: true });
await minutes.create({ partitions: 3, settings: { cleanup: "compact" }, ifNotExists: true });

// This run reads only its own readings. A service would read without `to`, and after a restart `from` the start of its
// oldest open window.
const offsets = Object.fromEntries(await readings.offsets("latest"));
const firstMinuteMs = (Math.floor(Date.now() / WINDOW_MS) - 3) * WINDOW_MS;
const timeOf = (ms: number) => new Date(ms).toISOString().slice(11, 16);

// The sensors. The key keeps a sensor's readings in order, and the timestamp is the time of the measurement.
const measure = (sensor: string, second: number, celsius: number) =>
  readings.send(celsius, { key: sensor, timestampMs: firstMinuteMs + second * 1_000 });
await Promise.all([measure("cellar", 5, 11), measure("cellar", 35, 13), measure("cellar", 75, 12)]);
await Promise.all([measure("roof", 10, 20), measure("roof", 62, 25)]);
await measure("roof", 50, 24); // out of order, within the grace
await measure("roof", 80, 27);
await measure("roof", 55, 99); // its minute is over
await measure("roof", 135, 26);

const openWindows = new Map<string, Window>();
/** The newest timestamp of each sensor. */
const clocks = new Map<string, number>();
const isOver = ({ sensor, startMs }: Window) => (clocks.get(sensor) ?? 0) >= startMs + WINDOW_MS + GRACE_MS;

for await (const { key: sensor = "", value: celsius, timestampMs } of readings.read({
  from: { offsets },
  to: "latest",
})) {
  const startMs = timestampMs - (timestampMs % WINDOW_MS);
  const id = `${sensor}/${startMs}`;
  const window = openWindows.get(id) ?? { sensor, startMs, count: 0, sum: 0, max: celsius };
  if (isOver(window)) {
    console.log(`${sensor} ${timeOf(startMs)}: ${celsius} °C arrived too late`);
    continue;
  }
  openWindows.set(id, {
    ...window,
    count: window.count + 1,
    sum: window.sum + celsius,
    max: Math.max(window.max, celsius),
  });
  clocks.set(sensor, Math.max(clocks.get(sensor) ?? 0, timestampMs));

  for (const [key, open] of openWindows) {
    if (!isOver(open)) continue;
    await minutes.send(open, { key }); // a window that is written again replaces itself
    openWindows.delete(key);
    console.log(
      `${open.sensor} ${timeOf(open.startMs)}: ${open.count} readings, mean ${open.sum / open.count} °C, max ${open.max} °C`,
    );
  }
}

// A dashboard in any other process gets the summaries as a table, which follows the topic.
const dashboard = await minutes.table();
console.log(`dashboard: the roof reached ${dashboard.get(`roof/${firstMinuteMs}`)?.max} °C in the first minute`);
await quire.close();
