/** Connects a mirror to a Kafka cluster as its source, and to the Kafka listeners of its target. */
import { addressProblem } from "../../../../base/address.ts";
import { QuireError } from "../../../../base/errors.ts";
import { onAbort } from "../../../../base/on-abort.ts";
import { holdProcess, systemClock } from "../../../../base/system-ports.ts";
import type { ChosenCluster } from "../../../../cli/access/choose-cluster.ts";
import type { Quire } from "../../../../client/index.ts";
import { type Side, sideError } from "../../../../tools/mirror/mirror-context.ts";
import type { MirrorSource } from "../../../../tools/mirror/mirror-source.ts";
import type { KafkaAccess } from "../wire-client/kafka-brokers.ts";
import { KafkaCluster } from "../wire-client/kafka-cluster.ts";
import type { SaslLogin } from "../wire-client/sasl-login.ts";
import { kafkaSource } from "./kafka-source.ts";

export interface KafkaSides {
  readonly source: ChosenCluster;
  readonly mechanism: SaslLogin["mechanism"];
  /** The target with the addresses of its Kafka listeners. Undefined if no groups are copied. */
  readonly target: ChosenCluster | undefined;
  readonly dropsJobOptions: boolean;
  readonly copiesAcls?: boolean;
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
}

/** Runs `run` with the source, and then closes its connections. */
export async function withKafkaSource(
  sides: KafkaSides,
  quire: Quire,
  run: (source: MirrorSource) => Promise<void>,
): Promise<void> {
  const { timeoutMs } = sides;
  const source = new KafkaCluster(accessOf("source", sides.source, { mechanism: sides.mechanism, timeoutMs }));
  // PLAIN takes passwords and tokens.
  const target = sides.target && new KafkaCluster(accessOf("target", sides.target, { mechanism: "PLAIN", timeoutMs }));
  const close = (): void => {
    source.close();
    target?.close();
  };
  const stopListening = onAbort(sides.signal, close);
  // Timers do not keep the process alive, and during an outage there may be no connection.
  const release = holdProcess();
  try {
    await connect("source", source);
    if (target !== undefined) await connect("target", target);
    if (target !== undefined && target.clusterId !== quire.clusterId) {
      throw new QuireError(
        "CLUSTER_MISMATCH",
        `--target-kafka leads to the cluster ${target.clusterId}, but the target is ${quire.clusterId}; ` +
          "give its kafka.listen",
      );
    }
    await run(kafkaSource({ source, target }, sides));
  } finally {
    stopListening();
    close();
    release();
  }
}

async function connect(side: Side, cluster: KafkaCluster): Promise<void> {
  try {
    await cluster.refresh();
  } catch (thrown) {
    if (!(thrown instanceof QuireError)) throw thrown;
    // A Kafka broker closes the connection without a word if TLS or the login is missing.
    const variables = ["TLS", "CA_FILE", "USER", "PASSWORD"]
      .map((name) => `QUIRE_${side.toUpperCase()}_${name}`)
      .join(", ");
    throw sideError(
      side,
      thrown,
      `\nif --${side}-kafka needs TLS or a login, check ${variables}${side === "source" ? " and --source-sasl" : ""}`,
    );
  }
}

/** @throws QuireError INVALID_SETTING, ENCRYPTION_REQUIRED */
function accessOf(
  side: Side,
  cluster: ChosenCluster,
  { mechanism, timeoutMs }: Pick<KafkaSides, "mechanism" | "timeoutMs">,
): KafkaAccess {
  const { brokers, user, caFile, certFile, keyFile, serverName } = cluster;
  const variable = (name: string): string => `QUIRE_${side.toUpperCase()}_${name}`;
  for (const address of brokers) {
    const problem = addressProblem(address, { portMin: 1 });
    if (problem !== undefined) refuse(`--${side}-kafka ${JSON.stringify(address)} ${problem}`);
  }
  if (cluster.jwt !== undefined)
    refuse(`${variable("JWT")} cannot be used with --${side}-kafka; use a password or a token`);
  if (cluster.password !== undefined && user === undefined)
    refuse(`${variable("PASSWORD")} is set without ${variable("USER")}`);
  const password = cluster.password ?? cluster.token;
  if (cluster.needsPassword === true && password === undefined)
    refuse(`${variable("USER")} is set without ${variable("PASSWORD")}`);
  if (password !== undefined && mechanism === "PLAIN" && cluster.tls !== true && cluster.allowPlaintext !== true) {
    const remedy = `set ${variable("TLS")}, or ${variable("ALLOW_PLAINTEXT")} if the network is trusted`;
    throw new QuireError(
      "ENCRYPTION_REQUIRED",
      `${side}: with SASL PLAIN the password would cross the network unencrypted; ${remedy}`,
    );
  }
  const files = Object.fromEntries(
    Object.entries({ caFile, certFile, keyFile, serverName }).filter(([, value]) => value !== undefined),
  );
  return {
    brokers,
    tls: cluster.tls === true ? files : undefined,
    // A token names its user itself.
    login: password === undefined ? undefined : { mechanism, user: user ?? "token", password },
    clientId: cluster.clientId ?? "quire-mirror",
    timeoutMs,
    clock: systemClock,
  };
}

function refuse(message: string): never {
  throw new QuireError("INVALID_SETTING", message);
}
