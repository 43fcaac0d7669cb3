/** What the operator does after `quire init` or `quire broker add`, as commands that can be pasted into a shell. */
import { resolve } from "node:path";
import { authorityFiles } from "../certs/certificate-folder.ts";
import { CERTIFICATE_DAYS, certsCommand } from "../certs/certificate-options.ts";
import { type BrokerPlan, type ClusterPlan, SETTINGS_FOLDER, settingsFileOf } from "./cluster-plan.ts";
import type { JoinPlan } from "./join-plan.ts";

type Step = readonly [text: string, commands: readonly string[]];

const PROGRAM_COMMANDS = [
  "quire user create shop --no-password",
  "quire rule allow shop write --topic orders",
  "quire token create --user shop",
];

const quoted = (word: string): string => (/^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`);

export function nextSteps(
  plan: ClusterPlan,
  { root, profile, administrator }: { root: string; profile: string; administrator: string },
): string {
  const [first] = plan.brokers;
  const steps: readonly Step[] = [
    ...(plan.isLocal ? startHere(plan) : startOnMachines(plan.brokers, "each")),
    [
      "Use the cluster as its administrator:",
      [`export QUIRE_PROFILE=${quoted(resolve(profile))}`, "quire cluster status --wait"],
    ],
    ["Give each program a user, its rights, a token, and ca.crt:", PROGRAM_COMMANDS],
    [
      `To log in at the console, https://${first?.host}:${first?.ports.http}, let your browser trust ca.crt, ` +
        "and give the administrator a password:",
      [`quire user create ${administrator}`],
    ],
    rebuildStep(plan, root),
    [
      `Keep ${authorityFiles(root).folder} secret: its key can make any broker or user. ` +
        `The certificates last ${CERTIFICATE_DAYS} days; before they expire:`,
      [certsCommand("renew", { folder: root })],
    ],
  ];
  return numbered(steps);
}

function rebuildStep({ isLocal, rebuildAfterMs }: ClusterPlan, root: string): Step {
  const text =
    rebuildAfterMs === undefined
      ? "To have a lost broker's replicas rebuilt automatically, set balance.rebuildAfterMs in each quire.yaml, " +
        "and add a spare machine:"
      : "A lost broker's replicas can only be rebuilt on a machine that has none of them, so add a fourth:";
  return [text, [`quire broker add ${isLocal ? "localhost" : "HOST"} --folder ${quoted(root)}`]];
}

export function joinSteps(plan: JoinPlan, profile: string | undefined): string {
  const start: Step[] = plan.isLocal
    ? [["Start the broker in a terminal of its own:", [serverCommand(plan)]]]
    : startOnMachines([plan], "the");
  const status = `quire cluster status${profile === undefined ? "" : ` --profile ${quoted(profile)}`}`;
  return numbered([...start, [`Check that broker ${plan.nodeId} has joined:`, [status]]]);
}

const numbered = (steps: readonly Step[]): string =>
  steps
    .map(([text, commands], at) => `${at + 1}. ${text}\n\n${commands.map((line) => `     ${line}`).join("\n")}`)
    .join("\n\n");

const serverCommand = (broker: Pick<BrokerPlan, "folder">): string =>
  `quire server --config ${quoted(settingsFileOf(broker))}`;

const startHere = ({ brokers }: ClusterPlan): Step[] => [
  ["Start each broker in a terminal of its own:", brokers.map(serverCommand)],
];

const startOnMachines = (brokers: readonly Pick<BrokerPlan, "folder" | "host">[], each: "each" | "the"): Step[] => [
  [
    `Copy ${each} broker's folder to its machine:`,
    brokers.map(({ folder, host }) => `scp -r ${quoted(folder)} ${quoted(`${host}:quire-broker`)}`),
  ],
  [
    `On ${each} machine, with Node and quire installed:`,
    [
      "sudo useradd --system --user-group quire",
      `sudo install -D -m 640 -g quire -t ${SETTINGS_FOLDER} quire-broker/{quire.yaml,ca.crt,broker.crt,broker.key}`,
      "sudo install -m 644 quire-broker/quire.service /etc/systemd/system/",
      "sudo systemctl enable --now quire",
      "rm -r quire-broker",
    ],
  ],
];
