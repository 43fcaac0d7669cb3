/**
 * Adds a broker to the folder of `quire init`. It does not ask the cluster, because the authority's key is best kept on
 * a machine without access to it.
 */

import { existsSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { Document } from "yaml";
import { hasAddress } from "../../base/broker-address.ts";
import { QuireError } from "../../base/errors.ts";
import { resolve, settings } from "../../node/settings.ts";
import { isBrokerFolder } from "../../server/config/machine-brokers.ts";
import { readSettingsFile } from "../../server/config/read-file.ts";
import { flatten } from "../../server/config/resolve.ts";
import { changeProfile, type Profile, readProfile } from "../access/profile.ts";
import { CERTIFICATE_DAYS, validFor } from "../certs/certificate-options.ts";
import { namesIn, readText, type WrittenFile, writeText } from "../certs/files.ts";
import { issue } from "../certs/issuing.ts";
import { settingsFileOf } from "./cluster-plan.ts";
import { unitText } from "./file-texts.ts";
import { clientAddressOf, type JoinPlan, type JoinWishes, planJoin } from "./join-plan.ts";

interface AddedBroker {
  readonly plan: JoinPlan;
  readonly files: readonly WrittenFile[];
  /** The path of a profile for the cluster, if the folder has one. */
  readonly profile: string | undefined;
}

/** Checks everything before it writes the first file. @throws QuireError INVALID_FIELD, INVALID_SETTING */
export async function addBroker(wishes: JoinWishes & { readonly like: string | undefined }): Promise<AddedBroker> {
  const { root } = wishes;
  const folders = namesIn(root).filter(isBrokerFolder);
  const paths = folders.map((name) => settingsFileOf({ folder: join(root, name) })).filter(existsSync);
  const like = wishes.like ?? paths[0];
  if (like === undefined) {
    const remedy =
      "name the folder of " +
      "quire init with --folder, or a copy of a broker's settings with --like. Without TLS, quire server --join is enough";
    throw new QuireError("INVALID_FIELD", `${root} has no quire.yaml of a broker; ${remedy}`);
  }
  const file = readSettingsFile(like);
  const model = resolve({ file }).config;
  const configs = [model, ...paths.map((path) => resolve({ file: readSettingsFile(path) }).config)];
  const profiles = await profilesFor(root, configs.map(clientAddressOf));
  // A profile still counts a broker whose folder was moved to its machine.
  const nodeIds = [
    ...folders.map((name) => Number(name.split("-")[1])),
    ...profiles.map(({ settings }) => settings?.brokers?.length ?? 0),
  ];
  const plan = planJoin(wishes, { model, configs, nodeIds });
  const settings = changedSettings(file.content as object, plan);

  const files = await issue(root, plan.holder, validFor(CERTIFICATE_DAYS));
  writeText(settingsFileOf(plan), settings, { isSecret: (statSync(like).mode & 0o004) === 0 });
  files.push({
    path: settingsFileOf(plan),
    content: `settings of broker ${plan.nodeId}, from those of broker ${model.nodeId}`,
  });
  if (!plan.isLocal) {
    const path = join(plan.folder, "quire.service");
    writeText(path, readText(join(dirname(like), "quire.service")) ?? unitText());
    files.push({ path, content: "unit for systemd" });
  }
  for (const profile of profiles.filter(({ settings }) => !hasAddress(settings?.brokers, plan.address))) {
    await changeProfile(profile, { brokers: [...(profile.settings?.brokers ?? []), plan.address] });
    files.push({ path: profile.path, content: `profile, now also for ${plan.address}` });
  }
  return { plan, files, profile: profiles[0]?.path };
}

/** Returns the profiles in the folder that name one of these brokers. */
async function profilesFor(root: string, addresses: readonly string[]): Promise<Profile[]> {
  const users = namesIn(root).filter((name) => name.startsWith("user-"));
  const profiles = await Promise.all(users.map((name) => readProfile(join(root, name, "profile.yaml"))));
  return profiles.filter(({ settings }) => addresses.some((address) => hasAddress(settings?.brokers, address)));
}

/** Returns the text of the new settings file. @throws QuireError INVALID_SETTING if a broker would refuse it */
function changedSettings(content: object, { nodeId, changes }: JoinPlan): string {
  const document = new Document({});
  document.commentBefore = ` Settings of broker ${nodeId}; \`quire config --config quire.yaml\` checks them and lists all others.`;
  for (const [name, value] of new Map([...flatten(settings, content), ...Object.entries(changes)])) {
    if (value !== undefined && value !== null) document.setIn(name.split("."), value);
  }
  resolve({ file: { name: "quire.yaml", content: document.toJS(), origin: `settings of broker ${nodeId}` } });
  return document.toString({ lineWidth: 0 });
}
