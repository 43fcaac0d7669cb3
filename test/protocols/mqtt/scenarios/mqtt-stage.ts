import assert from "node:assert/strict";
import { test } from "node:test";
import { MQTT_TOPIC } from "../../../../src/base/topics/coordinator-topic.ts";
import { coordinatorOf } from "../../../../src/protocols/mqtt/service/coordinator-notes.ts";
import type { SimBroker } from "../../../simulation/run/sim-broker.ts";
import { stateComparer } from "../../../simulation/run/state-comparer.ts";
import {
  atEveryStep,
  type EveryStepOptions,
  runWithFault,
  type StepFault,
  type StepRun,
} from "../../../simulation/scenarios/every-step.ts";
import { MINUTE_MS, numbers, SECOND_MS } from "../../../simulation/scenarios/scenario.ts";
import { leftovers, mqttStateOf } from "../simulation/broker-states.ts";
import { ALL_NAMES, Device, type DevicePlan } from "../simulation/device.ts";
import { MessageLedger } from "../simulation/message-ledger.ts";
import { prepareMqtt } from "../simulation/prepare-mqtt.ts";
import { RawClient } from "../support/raw-client.ts";

/** Shorter than a cut, so that a device has moved on when its former host returns. */
const PATIENCE_MS = 3 * SECOND_MS;
const CUT_MS = 7 * SECOND_MS;

/** Devices whose host, coordinator and source are on three different brokers. */
export class MqttStage {
  readonly run: StepRun;
  readonly ledger: MessageLedger;
  #check: () => void = () => {};

  private constructor(run: StepRun) {
    this.run = run;
    this.ledger = new MessageLedger((invariant, actual) =>
      run.scenario.world.fail(new Error(`${invariant}: ${actual}`)),
    );
  }

  static async prepare(run: StepRun): Promise<MqttStage> {
    const { scenario, client, accepting } = run;
    const routing = accepting.routing ?? assert.fail("the broker runs");
    await prepareMqtt(scenario.brokers, { filter: ALL_NAMES, topic: client.topic.name, partitions: 0 }, 3);
    await scenario.until(() =>
      routing.view.topic(MQTT_TOPIC)?.assignments.every(({ replicaSetId }) => routing.view.leader(replicaSetId)),
    );
    return new MqttStage(run);
  }

  /** Returns the first client id or shared filter that a broker coordinates. */
  coordinated(keyOf: (number: number) => string, broker: SimBroker = this.run.coordinator): string {
    const { view } = broker.routing ?? assert.fail("the broker runs");
    const keys = numbers(100).map(keyOf);
    return (
      keys.find((key) => view.leader(coordinatorOf(view, key))?.nodeId === view.self) ??
      assert.fail("each broker leads a coordinator")
    );
  }

  device(role: string, plan: Partial<DevicePlan> = {}): Device {
    const clientId = this.coordinated((number) => `${role}${number}`);
    const device = new Device({ clientId, window: 1, answerMs: 1, patienceMs: PATIENCE_MS, ...plan }, this.ledger);
    device.onChange = () => this.#check();
    return device;
  }

  /** Each further connection goes to the next broker. */
  connect(device: Device, first: SimBroker = this.run.accepting): RawClient {
    const { scenario, client } = this.run;
    const { connectSocket } = scenario.network.portsOf(client.process);
    let next = scenario.brokers.indexOf(first);
    return device.connect({
      process: client.process,
      dial: () => connectSocket(`${scenario.brokers[next++ % 3]?.machine.name}:1883`),
    });
  }

  /** Returns a client that has sent nothing. */
  raw({ machine }: SimBroker = this.run.accepting): RawClient {
    return new RawClient(
      this.run.scenario.network.portsOf(this.run.client.process).connectSocket(`${machine.name}:1883`),
    );
  }

  async connected(role: string, plan: Partial<DevicePlan> = {}, first?: SimBroker): Promise<Device> {
    const device = this.device(role, plan);
    this.connect(device, first);
    await this.until(() => device.isIdle);
    return device;
  }

  /** Checks after each packet of a device. Polling would add the steps of an idle cluster. */
  until(holds: () => boolean): Promise<void> {
    return new Promise((resolve, reject) => {
      const timer = this.run.client.process.clock.after(MINUTE_MS, () =>
        reject(new Error(`within a minute: ${holds}; ${this.ledger.missing()}`)),
      );
      this.#check = () => (holds() ? resolve(timer.cancel()) : undefined);
      this.#check();
    });
  }

  /** Resolves right after the first event after which the condition holds. */
  when(holds: () => unknown): Promise<void> {
    const { world } = this.run.scenario;
    const endMs = world.nowMs + MINUTE_MS;
    return new Promise((resolve) => {
      world.afterEvent = () => {
        if (world.nowMs > endMs) assert.fail(`within a minute: ${holds}`);
        if (!holds()) return;
        world.afterEvent = () => {};
        resolve();
      };
    });
  }

  /** Waits until these devices have finished their exchanges, and no subscription lacks a message. */
  delivered(...devices: Device[]): Promise<void> {
    return this.until(() => devices.every(({ isIdle }) => isIdle) && this.ledger.missing().length === 0);
  }

  /** Gives late duplicates the time to arrive, and checks the brokers. */
  async settle(): Promise<void> {
    const { scenario } = this.run;
    await scenario.sleep(scenario.brokers.every(({ isRunning }) => isRunning) ? 3 * SECOND_MS : SECOND_MS / 2);
    await scenario.until(() => leftovers(scenario.brokers).length === 0);
    assert.deepEqual(this.ledger.missing(), []);
    stateComparer(scenario.brokers, mqttStateOf, (text) =>
      this.ledger.complain("all replicas have the same sessions and retained messages", text),
    )();
  }
}

/** Defines a test whose script makes its own faults. */
export function testOnStage(claim: string, script: (stage: MqttStage) => Promise<void>): void {
  const options = { action: "kill", victim: "leader", stride: 1, listeners: ["mqtt"] } as const;
  test(claim, async () => void (await runWithFault(options, 0, async (run) => script(await MqttStage.prepare(run)))));
}

/** Defines a test for each fault. A killed broker stays dead. */
export function testEveryStep(
  claim: string,
  strides: Record<StepFault["action"], number>,
  script: (stage: MqttStage, fault: StepFault) => Promise<void>,
): void {
  let steps: number | undefined;
  for (const action of ["kill", "cut off"] as const) {
    for (const victim of ["accepting broker", "coordinator", "leader"] as const) {
      test(`${claim} after "${action}" of the ${victim} at any step`, async (context) => {
        const options = {
          action,
          victim,
          stride: strides[action],
          repairAfterMs: action === "kill" ? "never" : CUT_MS,
          listeners: ["mqtt"],
        } as const;
        const report: EveryStepOptions["report"] = (counts) => {
          steps = counts.steps;
          context.diagnostic(`${counts.tried} of ${steps} steps`);
        };
        await atEveryStep({ ...options, steps, report }, async (run) => script(await MqttStage.prepare(run), options));
      });
    }
  }
}
