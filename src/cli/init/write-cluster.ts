import { join } from "node:path";
import { isPlainName, PLAIN_NAMES } from "../../base/access/access-names.ts";
import { QuireError } from "../../base/errors.ts";
import { initAuthority } from "../certs/authority.ts";
import { holderFiles } from "../certs/certificate-folder.ts";
import { AUTHORITY_DAYS, CERTIFICATE_DAYS, userHolder, validFor } from "../certs/certificate-options.ts";
import { namesIn, type WrittenFile, writeText } from "../certs/files.ts";
import { issue } from "../certs/issuing.ts";
import { type ClusterPlan, settingsFileOf } from "./cluster-plan.ts";
import { profileText, settingsText, unitText } from "./file-texts.ts";

export interface WrittenCluster {
  readonly files: readonly WrittenFile[];
  /** The path of the administrator's profile. */
  readonly profile: string;
}

/** Writes all files of a new cluster. @throws QuireError INVALID_FIELD if `root` is not empty; INVALID_NAME */
export async function writeCluster(
  plan: ClusterPlan,
  { root, administrator }: { root: string; administrator: string },
): Promise<WrittenCluster> {
  // The name is part of settings, paths and commands.
  if (!isPlainName(administrator))
    throw new QuireError(
      "INVALID_NAME",
      `${JSON.stringify(administrator)} is not the name of a user that quire init can set up; use ${PLAIN_NAMES}`,
    );
  const user = userHolder(administrator);
  if (namesIn(root).length > 0) {
    throw new QuireError(
      "INVALID_FIELD",
      `${root} is not empty, and nothing is overwritten; ` +
        "name another --folder, or add certificates with quire certs issue",
    );
  }
  const validity = validFor(CERTIFICATE_DAYS);
  const files = await initAuthority(root, validFor(AUTHORITY_DAYS));
  const write = (file: WrittenFile, text: string, options?: { isSecret: boolean }): void => {
    writeText(file.path, text, options);
    files.push(file);
  };
  for (const broker of plan.brokers) {
    files.push(...(await issue(root, broker.holder, validity)));
    write(
      { path: settingsFileOf(broker), content: `settings of broker ${broker.nodeId}` },
      settingsText(broker, plan, administrator),
    );
    if (!plan.isLocal) write({ path: join(broker.folder, "quire.service"), content: "unit for systemd" }, unitText());
  }
  files.push(...(await issue(root, user, validity)));
  const profile = join(holderFiles(root, user).folder, "profile.yaml");
  write({ path: profile, content: `profile of ${administrator} for the command line` }, profileText(plan), {
    isSecret: true,
  });
  return { files, profile };
}
