/** What the clients of one topic share, in a run with `--mixed` or `--growth`. */
import type { GrownTopic } from "../../../../src/base/topics/growth.ts";
import { QuireError, type Topic, type TopicSettings, text } from "../../../../src/client/index.ts";
import type { ConnectOptions } from "../../../../src/client/options/connect-options.ts";
import type { RandomStream } from "../../../../src/testing/kernel/random-stream.ts";
import { callUnary } from "../../../../src/wire/call.ts";
import type { Init } from "../../../../src/wire/messages/messages.ts";
import type { UnaryMethod } from "../../../../src/wire/method.ts";
import type { KeyLedger, Stored } from "../../checkers/ledger/key-ledger.ts";
import type { Place, Sent } from "../../checkers/ledger/sent.ts";
import { type Complain, violation } from "../../checkers/violation.ts";
import { outcomeOf } from "../history-recorder.ts";
import type { ClientLife, SocketLife } from "../sim-client.ts";
import type { Goal, Surroundings } from "../simulated-protocol.ts";

/** One topic with its clients and checks. */
export interface TopicWorkload {
  readonly topic: string;
  readonly settings?: TopicSettings;
  begin(stage: Stage): readonly Cast[];
}

/** Some clients of a topic. The ledger checks the readings that they add, so most need no goals and no check. */
export interface Cast {
  /** Runs before the faults, and is repeated after a refusal. */
  prepare?(life: Life): Promise<unknown>;
  /** By the names of their clients. Writers end soon after the faults and growths, and readers with the run. */
  readonly writers?: Readonly<Record<string, Role>>;
  readonly readers?: Readonly<Record<string, Role>>;
  /** Yields what must happen after the faults, before the writers end. */
  beforeLastWrites?(): Iterable<Goal>;
  /** Yields what must happen after the writers have ended. */
  goals?(): Iterable<Goal>;
  /** Checks what has happened, also if a goal was not reached. @throws Violation */
  check?(): void;
}

export interface Stage extends Surroundings {
  readonly topic: string;
  readonly ledger: KeyLedger;
  areFaultsOver: boolean;
  /** The time at which the next or the last growth is requested. */
  growthMs: number;
  /** The topic after its last growth, once all writers have ended. */
  grown: GrownTopic | undefined;
  /** The committed records, once the auditor has found every acknowledged one. */
  stored?: readonly Stored[];
  count(what: string): void;
}

/** A program begins again when it returns or fails with a QuireError, and after a crash of its process. */
export type Program<Of = Life> = (life: Of) => Promise<unknown>;

/** A program with the real client, with further options for that client, or with sockets only. */
export type Role =
  | Program
  | { readonly connect: Omit<ConnectOptions, "brokers">; readonly program: Program }
  | { readonly withoutQuire: Program<SocketRoleLife> };

export interface RoleLife extends Pick<ClientLife, "process" | "isOn" | "pause"> {
  readonly stage: Stage;
  readonly random: RandomStream;
  /** Unique for each run of a program. Keys begin with it, because only one writer's records have an order. */
  readonly name: string;
}

export interface Life extends RoleLife, ClientLife {
  readonly topic: Topic<string>;
}

export interface SocketRoleLife extends RoleLife, SocketLife {}

export const HOUR_MS = 3_600_000;
const CALL_MS = 2_000;
/** A growth without faults ends within this time. */
const RUSH_MS = 200;

export const topicOf = ({ quire }: ClientLife, name: string): Topic<string> => quire.topic(name, { serializer: text });

export const drawKey = ({ name, random }: RoleLife, keys = 8): string => `${name}-k${random.below(keys)}`;

/** Returns a key that no other record has. */
export const newKey = ({ name, stage }: RoleLife): string => `${name}-n${stage.ledger.byValue.size}`;

/**
 * Marks the ledger's key of a record that MQTT subscribers do not get: it has no key in the log, or it has a delay,
 * which a mapped key would refuse. Only keys of one level are mapped to the shared topic.
 */
export const notForMqtt = (key: string): string => `${key}/unmapped`;

/** Reports a broken rule of a protocol, which the ledger does not know. */
export const complainOf =
  (stage: Stage, subject: string): Complain =>
  (invariant, actual) =>
    stage.onViolation(violation(invariant, subject, "no exception", actual));

/** Pauses a writer. Writers rush during a growth, so that a run with few records has many that meet a fence. */
export function pace({ stage, random, pause }: RoleLife, meanMs: number): Promise<void> {
  const aheadMs = stage.growthMs - stage.world.nowMs;
  const pauseMs = random.between(0, 2 * meanMs);
  return pause(aheadMs > 1 ? Math.min(aheadMs, pauseMs) : aheadMs > -RUSH_MS ? pauseMs / 20 : pauseMs);
}

/** Never true after the faults. */
export const happens = ({ stage, random }: RoleLife, onceIn: number): boolean =>
  !stage.areFaultsOver && random.oneIn(onceIn);

/** Notes the outcome of a send. */
export async function noteOutcome(sent: Sent, sending: Promise<Place>): Promise<void> {
  try {
    sent.acknowledge(await sending);
  } catch (thrown) {
    noteFailure([sent], thrown);
  }
}

export function noteFailure(all: readonly Sent[], thrown: unknown): void {
  if (!(thrown instanceof QuireError)) throw thrown;
  if (thrown.reason === "PARTITIONS_ADDED") throw new Error(`a program has got ${thrown.reason}: ${thrown.message}`);
  if (outcomeOf(thrown).kind === "failed") for (const sent of all) sent.fail();
}

/** Calls `send` in bursts, without waiting for its outcomes. */
export async function sendInBursts(life: RoleLife, pauseMs: number, send: () => Promise<void>): Promise<void> {
  const open = new Set<Promise<void>>();
  for (; life.isOn(); await pace(life, pauseMs)) {
    for (let left = 1 + life.random.below(4); left > 0; left--) {
      const sending: Promise<void> = send().finally(() => open.delete(sending));
      open.add(sending);
    }
    if (open.size >= 60) await Promise.race(open);
  }
  await Promise.all(open);
}

/** Reads the committed records of each partition on its own, so that no fence holds the reading back. */
export async function readLogs({ topic }: Life, { partitions }: GrownTopic): Promise<Stored[]> {
  const records: Stored[] = [];
  for (let partition = 0; partition < partitions; partition++) {
    for await (const { key = "", valueBytes, offset } of topic.read({
      from: "earliest",
      to: "latest",
      partitions: [partition],
    }))
      records.push({ key, value: valueBytes?.toString() ?? "", partition, offset });
  }
  return records;
}

/** Dials a random broker. With `turn`, it dials the brokers in their order, and so finds a healthy one without luck. */
export function dialAny({ stage, process, random }: RoleLife, turn?: number) {
  const running = stage.brokers.filter(({ isOff }) => !isOff);
  const broker = turn === undefined ? random.pick(running) : running[turn % running.length];
  return stage.network.portsOf(process).dial(broker?.address ?? "", {});
}

/** Calls any broker, like a program in another language. @throws QuireError */
export async function callAny<Request, Response>(
  life: RoleLife,
  method: UnaryMethod<Request, Response>,
  request: Init<Request>,
): Promise<Response> {
  const channel = dialAny(life);
  const deadline = life.process.clock.wallMs() + CALL_MS;
  try {
    await channel.ready(deadline);
    return await callUnary(channel, method, request, { deadline });
  } finally {
    channel.close();
  }
}
