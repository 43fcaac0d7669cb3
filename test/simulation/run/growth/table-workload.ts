/** A compacted topic whose tombstones stay briefly, and tables. */

import type { Table } from "../../../../src/client/index.ts";
import type { KeyLedger } from "../../checkers/ledger/key-ledger.ts";
import { nameOf, type Sent } from "../../checkers/ledger/sent.ts";
import { violation } from "../../checkers/violation.ts";
import { ignoreRefusal } from "../queues/sim-worker.ts";
import {
  drawKey,
  happens,
  type Life,
  noteOutcome,
  readLogs,
  sendInBursts,
  type TopicWorkload,
} from "../stage/stage.ts";
import { endsAtDamage } from "../tiers/ends-at-damage.ts";

const WAIT = { timeoutMs: 5_000 };

export const tableWorkload: TopicWorkload = {
  topic: "table",
  settings: { cleanup: "compact", tombstoneRetentionMs: 1_000, segmentAgeMs: 1_000 },
  begin(stage) {
    const { ledger } = stage;
    let outlived = ["the logs are not read yet"];
    let finalViews = 0;
    const audit = async (life: Life): Promise<void> => {
      await life.pause(2_000);
      if (stage.grown === undefined || outlived.length === 0) return;
      const newest = newestAcknowledged(ledger);
      outlived = (await readLogs(life, stage.grown)).flatMap(({ key, value }) => {
        const sent = ledger.byValue.get(value);
        return sent?.outcome === "acknowledged" && sent !== newest.get(key) ? nameOf(sent) : [];
      });
    };
    const view = async (life: Life): Promise<void> => {
      const isFinal = (): boolean => outlived.length === 0;
      if (await keepTable(life, isFinal)) finalViews += 1;
    };
    return [
      {
        writers: { w1: write, w2: write },
        readers: { t1: view, auditor: audit },
        *goals() {
          yield ["no old value outlives its successor or its tombstone", () => outlived];
          yield ["the open table and a new one have the last writes", () => (finalViews < 2 ? ["not yet"] : [])];
        },
        check: () => void (stage.grown && ledger.checkPlaces(stage.grown)),
      },
    ];
  },
};

/** Many keys, so that some of them get their last write early. */
function write(life: Life): Promise<void> {
  const { stage, topic, random } = life;
  return sendInBursts(life, 400, () => {
    const sent = stage.ledger.begin(drawKey(life, 20), random.oneIn(3) ? "tombstone" : "plain");
    const { key, value, kind } = sent;
    return noteOutcome(sent, kind === "tombstone" ? topic.sendTombstone(key) : topic.send(value, { key }));
  });
}

function newestAcknowledged({ byKey }: KeyLedger): Map<string, Sent> {
  const newest = new Map<string, Sent>();
  for (const all of byKey.values())
    for (const sent of all) if (sent.outcome === "acknowledged") newest.set(sent.key, sent);
  return newest;
}

/** Returns true after a comparison that began when `isFinal` was true. */
async function keepTable(life: Life, isFinal: () => boolean): Promise<boolean> {
  const { stage, name, random } = life;
  const { ledger } = stage;
  const table = await life.topic.table(WAIT);
  const hasEnded = endsAtDamage(table, (thrown) => life.process.handleUncaught(thrown));
  const seen = new Map<string, Sent>();
  const onSet = (sent: Sent | undefined): void => {
    if (sent?.outcome !== "acknowledged") return;
    const [all = [], before = sent] = [ledger.byKey.get(sent.key), seen.get(sent.key)];
    if (all.indexOf(sent) < all.indexOf(before))
      stage.onViolation(violation("a table never returns to an older value", name, nameOf(before), nameOf(sent)));
    seen.set(sent.key, sent);
  };
  table.onChange(({ kind, value }) => kind === "set" && onSet(ledger.byValue.get(value)), { existing: true });
  try {
    for (; life.isOn() && !hasEnded() && !happens(life, 5); await life.pause(random.between(0, 2_000))) {
      const [included, isLast] = [newestAcknowledged(ledger), isFinal()];
      if ((await table.sync(WAIT).then(() => true, ignoreRefusal)) !== true) continue;
      compare(life, table, included);
      if (isLast) return true;
    }
    return false;
  } finally {
    await table.close();
  }
}

/** Each key has the included write, a later one, or one whose outcome is unknown. */
function compare({ stage, name }: Life, table: Table<string>, included: ReadonlyMap<string, Sent>): void {
  for (const [key, floor] of included) {
    const all = stage.ledger.byKey.get(key) ?? [];
    const possible = all.filter(
      ({ outcome }, at) => outcome === "unknown" || (outcome !== "failed" && at >= all.indexOf(floor)),
    );
    const actual = table.get(key);
    if (possible.some(({ kind, value }) => actual === (kind === "tombstone" ? undefined : value))) continue;
    const found = stage.ledger.byValue.get(actual ?? "");
    const expected = `the ${floor.kind} record ${nameOf(floor)}`;
    stage.onViolation(
      violation("a table has the last write of each key", name, expected, found ? nameOf(found) : "none"),
    );
  }
  stage.count("tables compared");
}
