/** Sends and consumes each kind of message while the brokers are killed, and then checks the ledgers. */
import type { ClientStage } from "../../support/outside-clients/client-stage.ts";
import { WAIT_MS_MAX } from "../../support/until.ts";
import { ClientError } from "../driver-process.ts";
import { audit, repeat, untilProgress } from "../survive.ts";
import type { RemotingDriver } from "./driver.ts";
import { QUEUES, REMOTING_LEDGERS, type RemotingLedger } from "./ledgers.ts";

const SEND_PAUSE_MS = 250;

const secondsOf = ({ longestMs }: RemotingLedger["sends"]): string => (longestMs / 1_000).toFixed(1);

/** Java's client 5.3 asks one name server, chosen at random, and fails to start if that one is down. */
async function hasStarted(ledger: RemotingLedger | undefined): Promise<boolean> {
  try {
    await ledger?.addConsumer?.();
    return true;
  } catch (error) {
    if (error instanceof ClientError && error.message.includes("connect to null failed")) return false;
    throw error;
  }
}

export async function surviveRemoting(stage: ClientStage, driver: RemotingDriver, address: string): Promise<void> {
  const ledgers = new Map<string, RemotingLedger>();
  for (const [topic, open] of Object.entries(REMOTING_LEDGERS)) {
    await stage.quire.topic(topic).create({ partitions: QUEUES, timeoutMs: WAIT_MS_MAX });
    ledgers.set(topic, await open(driver, { address, topic, group: `GID_${topic}`, allowsCopies: true }));
  }
  const progress = () => Promise.all([...ledgers].map(([topic, ledger]) => untilProgress(stage, topic, ledger)));
  const stopSending = repeat(
    [...ledgers.values()].map(({ send }) => send),
    SEND_PAUSE_MS,
  );
  try {
    await stage.killInTurn(new Set(ledgers.keys()), async (killed) => {
      // The new member asks for queues whose locks were granted before the failovers.
      if (killed === 2) await stage.until("a further consumer starts", () => hasStarted(ledgers.get("Orderly")));
      await progress();
    });
  } finally {
    await stopSending();
  }
  const untilDecided = () =>
    stage.until(
      "all half messages are decided",
      async () => (await stage.quire.halfMessages().list("Halves")).messages.length === 0,
    );
  for (const [topic, ledger] of ledgers) {
    await audit(stage, topic, ledger, untilDecided);
    console.log(`  longest pause: sends ${secondsOf(ledger.sends)} s, deliveries ${secondsOf(ledger.deliveries)} s`);
  }
}
