/** Carries out `quire doctor survey` and `quire doctor recover` on the data folder of one broker. */
import { readFile, stat } from "node:fs/promises";
import { QuireError } from "../../../base/errors.ts";
import { noOpMetrics, silentLogger } from "../../../base/ports.ts";
import { systemPorts } from "../../../node/broker-ports.ts";
import { openDisk } from "../../../node/disk.ts";
import { loadPendingRecovery } from "../../../node/pending-recovery.ts";
import { explainUnusable } from "../../../node/unusable-folder.ts";
import type { Config } from "../../../server/config/settings.ts";
import { peerName } from "../check-network.ts";
import { isInUse, withDiskCopy } from "../disk-copy.ts";
import { peerAddresses } from "../examine.ts";
import { readContents } from "../folder-contents.ts";
import { openTransport } from "../open-transport.ts";
import { probeBroker } from "../probe-broker.ts";
import { applySteps } from "./apply-steps.ts";
import { type BrokerSteps, stepsOf } from "./broker-steps.ts";
import { type LossReport, lossReport } from "./loss-report.ts";
import { codeOf, planRecovery, type RecoveryPlan } from "./plan-recovery.ts";
import { decodeSurvey, encodeSurvey, isSameDisk, type Survey, sharedSurvey, surveyOf } from "./survey.ts";

export interface RecoveryRequest {
  readonly config: Config;
  readonly lost: readonly number[];
  /** The files with the surveys of the other survivors. That of this broker may be among them. */
  readonly surveyFiles: readonly string[];
  readonly isDeep: boolean;
  /** The code of the plan to carry out. Without it, nothing changes. */
  readonly confirm: string | undefined;
}

/** There is no report if the plan was confirmed by an earlier command. */
export type RecoveryOutcome =
  | { readonly state: "planned" | "not-needed" | "recovered"; readonly report: LossReport }
  | { readonly state: "finished" | "already-recovered"; readonly report?: undefined };

/** Returns the contents of this broker's survey file. */
export async function makeSurvey(config: Config, isDeep: boolean): Promise<Buffer> {
  const found = await readFolder(config, isDeep);
  if ("command" in found) throw interrupted(found);
  return encodeSurvey(sharedSurvey(found));
}

export async function recover(request: RecoveryRequest): Promise<RecoveryOutcome> {
  const { config, confirm } = request;
  const own = await readFolder(config, request.isDeep);
  if ("command" in own) {
    if (confirm !== codeOf(own.membership.founding)) throw interrupted(own);
    await change(config, own);
    return { state: "finished" };
  }
  if (own.founding.recoveredFrom !== undefined && confirm === codeOf(own.founding))
    return { state: "already-recovered" };
  const plan = planRecovery(await allSurveys(own, request.surveyFiles), request.lost);
  await checkNoneRuns(config, plan);
  const report = lossReport(plan);
  if (!report.isNeeded) return { state: "not-needed", report };
  if (confirm === undefined) return { state: "planned", report };
  if (confirm !== report.code) {
    throw new QuireError(
      "INVALID_FIELD",
      `--confirm ${confirm} is not the code of this plan: a data folder, a survey, ` +
        "--lost or --deep is not the same as before; run the command without --confirm, and read the report again",
    );
  }
  await change(config, stepsOf(plan, own.broker.nodeId));
  return { state: "recovered", report };
}

/** Returns the survey of the folder, or the steps of its interrupted recovery. */
async function readFolder(config: Config, isDeep: boolean): Promise<Survey | BrokerSteps> {
  const { dataFolder } = config;
  if (await isInUse(dataFolder))
    throw new QuireError(
      "DATA_FOLDER_IN_USE",
      `the broker with the data folder ${dataFolder} is running; stop all brokers first`,
    );
  const noCluster = new QuireError(
    "INVALID_SETTING",
    `the data folder ${dataFolder} belongs to no cluster; run this command with the settings of a surviving broker`,
  );
  try {
    if ((await systemPorts.files.list(dataFolder)) === undefined) throw noCluster;
    return await withDiskCopy(config, async ({ disk }) => {
      const pending = await loadPendingRecovery<BrokerSteps>(disk.folder.store);
      if (pending !== undefined) return pending;
      const contents = await readContents(disk, isDeep);
      if (contents === undefined) throw noCluster;
      // The survey takes the way through its file format, so that it gives the same plan as the file that another
      // survivor reads.
      return decodeSurvey(encodeSurvey(surveyOf(contents, config)), dataFolder);
    });
  } catch (thrown) {
    throw explainUnusable(dataFolder, thrown);
  }
}

async function allSurveys(own: Survey, paths: readonly string[]): Promise<Survey[]> {
  // A sole survivor keeps its access keys. Several survivors must plan with the same surveys.
  if (paths.length === 0) return [own];
  const surveys: Survey[] = [];
  for (const path of paths) {
    const bytes = await readFile(path).catch(({ message }: Error) => {
      throw new QuireError(
        "INVALID_FIELD",
        `cannot read a survey: ${message}; copy the file of each survivor to this machine`,
      );
    });
    const survey = decodeSurvey(bytes, path);
    if (survey.broker.nodeId === own.broker.nodeId && !isSameDisk(survey, own)) {
      throw new QuireError(
        "INVALID_FIELD",
        `${path} does not show the present data folder of broker ${own.broker.nodeId}; ` +
          "keep all brokers stopped, and make the surveys again",
      );
    }
    surveys.push(survey);
  }
  return surveys.some(({ broker }) => broker.nodeId === own.broker.nodeId) ? surveys : [sharedSurvey(own), ...surveys];
}

/** A broker of the former cluster that answers is not lost, or is a survivor whose survey is becoming outdated. */
async function checkNoneRuns(config: Config, { before }: RecoveryPlan): Promise<void> {
  const transport = await openTransport(config);
  try {
    const checks = peerAddresses(config, [...before.sections.brokers.all.values()]).map(async (peer) => {
      const probe = await probeBroker(transport.dial, peer.address);
      return probe.kind === "answer" && probe.answer.clusterId === before.founding.clusterId ? [peerName(peer)] : [];
    });
    const running = (await Promise.all(checks)).flat();
    if (running.length === 0) return;
    throw new QuireError(
      "DATA_FOLDER_IN_USE",
      `${running.join(" and ")} still ${running.length === 1 ? "runs with its" : "run with their"} data; ` +
        "stop all brokers first, and count every one with data as a survivor",
    );
  } finally {
    transport.close();
  }
}

async function change(config: Config, steps: BrokerSteps): Promise<void> {
  const { uid } = await stat(`${config.dataFolder}/db`).catch(() => stat(config.dataFolder));
  if (uid !== (process.getuid?.() ?? uid)) {
    throw new QuireError(
      "INVALID_SETTING",
      `user ${uid} owns the data folder, and its broker could not use the files of another user; ` +
        `run this command with sudo -u '#${uid}'`,
    );
  }
  const disk = await openDisk({ config, ports: systemPorts, logger: silentLogger, metrics: noOpMetrics });
  try {
    await applySteps(disk, systemPorts.files, steps);
  } finally {
    await disk.close();
  }
}

const interrupted = ({ command }: BrokerSteps): QuireError =>
  new QuireError(
    "INVALID_FIELD",
    `a recovery of this data folder was interrupted; finish it with the same settings: quire doctor ${command}`,
  );
