/** The scenario of all clients. The README of this folder describes it. */
import { splitAddress } from "../../src/base/address.ts";
import { DEFAULT_MQTT_TOPIC } from "../../src/protocols/mqtt/model/mapping.ts";
import type { ClientStage } from "../support/outside-clients/client-stage.ts";
import type { Program } from "../support/outside-clients/program.ts";
import { Ledger, type Role } from "./ledger.ts";
import { balancer, stageTest } from "./mqtt-stage.ts";

const MESSAGES_PER_STEP = 30;
const SEND_INTERVAL_MS = 10;

/** `version` is 4 for MQTT 3.1.1. */
type Arguments = readonly [role: Role, port: string, version: string, qos: string, name: string, clientId: string];
type Driver = (stage: ClientStage, title: string, args: Arguments) => Program;

export function survivalTest(driver: Driver): void {
  stageTest(
    "QoS 1 arrives at least once and QoS 2 exactly once, in both versions, while each broker is killed",
    async (stage) => {
      // In these orders, a client loses its host twice, and stays connected while another broker dies once.
      const balancers = { publish: await balancer(stage, 2, 3, 1), subscribe: await balancer(stage, 1, 3, 2) };
      const open = (version: number, qos: number): Ledger => {
        const name = `ledger/v${version}/qos${qos}`;
        return new Ledger(name, qos, (role) => {
          const clientId = `${role}-v${version}-qos${qos}`;
          return driver(stage, clientId, [
            role,
            `${splitAddress(balancers[role].address).port}`,
            `${version}`,
            `${qos}`,
            name,
            clientId,
          ]);
        });
      };
      try {
        const ledgers = [open(4, 1), open(4, 2), open(5, 1), open(5, 2)];
        await killWhileFlowing(stage, ledgers);
        await audit(stage, ledgers);
      } finally {
        for (const each of Object.values(balancers)) await each.close();
      }
    },
  );
}

async function killWhileFlowing(stage: ClientStage, ledgers: readonly Ledger[]): Promise<void> {
  await stage.until("all clients are ready", () => ledgers.every(({ isReady }) => isReady));
  const timers = ledgers.map((ledger) => setInterval(() => ledger.sendNext(), SEND_INTERVAL_MS));
  try {
    await stage.killInTurn(new Set([DEFAULT_MQTT_TOPIC]), async () => {
      await Promise.all(ledgers.map((ledger) => untilDelivered(stage, ledger, ledger.sent + MESSAGES_PER_STEP)));
    });
  } finally {
    for (const timer of timers) clearInterval(timer);
  }
}

async function audit(stage: ClientStage, ledgers: readonly Ledger[]): Promise<void> {
  for (const ledger of ledgers) {
    await stage.until(`all messages of ${ledger.name} are acknowledged`, () => ledger.unacknowledged === 0);
    // Any late copy arrives before this last message.
    ledger.sendNext();
    await untilDelivered(stage, ledger, ledger.sent);
  }
  const records = [];
  for await (const record of stage.quire.topic<number>(DEFAULT_MQTT_TOPIC).read({ to: "latest" })) records.push(record);
  for (const ledger of ledgers)
    console.log(ledger.check(records.filter(({ key }) => key === ledger.name).map(({ value }) => value)));
}

const untilDelivered = (stage: ClientStage, ledger: Ledger, number: number): Promise<void> =>
  stage.until(`message ${number} of ${ledger.name} is delivered`, () => ledger.hasDelivered(number));
