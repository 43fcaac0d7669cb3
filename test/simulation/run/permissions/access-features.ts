/** Logins, rules and quotas. Clients without credentials may do everything, so the other features need no logins. */
import { Metadata } from "@grpc/grpc-js";
import { toRefusal } from "../../../../src/base/errors.ts";
import { text } from "../../../../src/client/index.ts";
import { callUnary } from "../../../../src/wire/call.ts";
import { produceService } from "../../../../src/wire/services.ts";
import { violation } from "../../checkers/violation.ts";
import type { Feature } from "../mix/feature.ts";
import { ignoreRefusal } from "../queues/sim-worker.ts";
import { type Cast, drawKey, HOUR_MS, type Life, noteOutcome, pace } from "../stage/stage.ts";
import { grpcRepertoire } from "./grpc-repertoire.ts";
import { rulesFeature } from "./rules-feature.ts";
import { OTHER_HOSTS } from "./trial.ts";
import { CALL_MS, connectAs } from "./visitor.ts";

const EFFECTS = ["read", "written", "changed", "emptied", "destroyed"];

export const accessFeatures: readonly Feature[] = [
  {
    name: "logins",
    writes: true,
    paths: ["records with a login", "rotated passwords", "wrong passwords"],
    flags: { "auth-mode": "optional", "auth-allow-plaintext": "true" },
    cast: () => ({ writers: { login: { connect: { allowPlaintext: true }, program: sendWithLogin } } }),
  },
  rulesFeature("rules", grpcRepertoire, {
    needs: ["logins"],
    paths: [
      "forbidden attempts",
      "changed rules",
      "revoked logins",
      OTHER_HOSTS,
      ...EFFECTS.map((effect) => `trials with data that is ${effect}`),
    ],
  }),
  { name: "quotas", writes: true, paths: ["changes of quotas", "throttled bursts"], cast: quotas },
];

/** A producer whose password is rotated while it sends, and a client that guesses the password. */
async function sendWithLogin(life: Life): Promise<void> {
  const { stage, random, name: user } = life;
  const { security } = life.quire;
  let password = `password 0 of ${user}`;
  await security.createUser(user, { password });
  await security.changeRules({
    add: [{ principal: `user:${user}`, operation: "write", resource: "topic", name: stage.topic }],
  });
  const send = async (given: () => string, records: number, isWrong = false): Promise<void> => {
    const quire = await connectAs(life, { user, password: given });
    try {
      for (let left = records; left > 0 && life.isOn(); left--, await pace(life, 300)) {
        const sent = stage.ledger.begin(drawKey(life));
        const sending = quire.topic(stage.topic, { serializer: text }).send(sent.value, { key: sent.key });
        // The ledger reports a failed record that the logs have.
        await (isWrong ? sending.catch(ignoreRefusal).then(() => sent.fail()) : noteOutcome(sent, sending));
        if (sent.outcome === "acknowledged") stage.count("records with a login");
      }
    } finally {
      await quire.close();
    }
  };
  for (let round = 1; life.isOn(); round++) {
    const rotate = async (): Promise<void> => {
      await life.pause(random.between(0, 1_500));
      const next = `password ${round} of ${user}`;
      await security.updateUser(user, { password: next, keepOldPasswordMs: HOUR_MS });
      password = next;
      stage.count("rotated passwords");
    };
    await Promise.all([send(() => password, 6).catch(ignoreRefusal), rotate().catch(ignoreRefusal)]);
    await send(() => "a wrong password", 1, true).catch(ignoreRefusal);
    stage.count("wrong passwords");
  }
}

const METERED = { clientId: "metered", recordsInPerSecond: 4 };
const BURST = 14;
/** A third of the time that the quota asks for, because the clock of the broker may be fast. */
const BURST_MS_MIN = (1_000 * (BURST - 1 - METERED.recordsInPerSecond)) / METERED.recordsInPerSecond / 3;

/** Changing quotas for all client ids throttle the clients of all protocols, until the faults end. */
function quotas(): Cast {
  const limit = async ({ stage, quire, random, pause }: Life): Promise<void> => {
    if (stage.areFaultsOver) return await quire.security.deleteQuota({ clientId: "*" }).then(() => pause(5_000));
    const rate = (min: number): number => (random.oneIn(2) ? 0 : min * (1 + random.below(4)));
    await quire.security.setQuota({
      clientId: "*",
      recordsInPerSecond: rate(10),
      recordsOutPerSecond: rate(15),
      bytesInPerSecond: rate(2_000),
      bytesOutPerSecond: rate(2_000),
      requestsPerSecond: rate(50),
    });
    stage.count("changes of quotas");
    await pause(random.between(500, 4_000));
  };
  return {
    prepare: ({ quire }) => quire.security.setQuota(METERED),
    readers: { limiter: limit },
    writers: { metered: sendBurst },
  };
}

/** Sends one record after the other to one broker, because each broker enforces a quota by itself. */
async function sendBurst(life: Life): Promise<void> {
  const { stage, process, random } = life;
  const { clientId } = METERED;
  const broker = random.pick(stage.brokers.filter(({ routing }) => routing?.view.access.quota({ user: "", clientId })));
  if (broker === undefined) return;
  const first = broker.process;
  const startMs = stage.world.nowMs;
  const channel = stage.network.portsOf(process).dial(broker.address, {});
  const metadata = new Metadata();
  metadata.set("quire-client-id", clientId);
  try {
    for (let left = BURST; left > 0; left--) {
      if (!life.isOn()) return;
      const sent = stage.ledger.begin(drawKey(life));
      const request = { topic: stage.topic, records: [{ key: Buffer.from(sent.key), value: Buffer.from(sent.value) }] };
      const options = { metadata, deadline: process.clock.wallMs() + CALL_MS };
      const answer = await callUnary(channel, produceService.Append, request, options).catch(toRefusal);
      // After a lost connection or a missed deadline, the outcome of a raw call is unknown.
      if (!(answer instanceof Error)) sent.acknowledge(answer.records[0]);
      else if (answer.reason === "THROTTLED") sent.fail();
      if (sent.outcome !== "acknowledged" || broker.process !== first) return;
    }
  } finally {
    channel.close();
  }
  const tookMs = stage.world.nowMs - startMs;
  if (tookMs < BURST_MS_MIN)
    throw violation("a quota delays its client", clientId, `${BURST} records take ${BURST_MS_MIN} ms`, `${tookMs} ms`);
  stage.count("throttled bursts");
}
