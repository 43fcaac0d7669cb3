/** Sends and consumes each kind of message while the brokers are killed, and then checks the ledgers. */
import type { ClientStage } from "../../support/outside-clients/client-stage.js";
import { WAIT_MS_MAX } from "../../support/until.js";
import { audit, repeat, untilProgress } from "../survive.js";
import type { RemotingDriver } from "./driver.js";
import { QUEUES, REMOTING_LEDGERS, type RemotingLedger } from "./ledgers.js";

const SEND_PAUSE_MS = 250;

const secondsOf = ({ longestMs }: RemotingLedger["sends"]): string => (longestMs / 1_000).toFixed(1);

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
      if (killed === 2) await ledgers.get("Orderly")?.addConsumer?.();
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
