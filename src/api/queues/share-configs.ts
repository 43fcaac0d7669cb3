/** The methods of BackupService for Kafka's share groups. */

import { type CallContext, maySee } from "../../base/call-context.ts";
import { limits } from "../../base/limits.ts";
import { checkQueueGroupName } from "../../base/names.ts";
import { SHARE_CONFIGS } from "../../base/queues/share-configs.ts";
import { addShareSettings, replaceShareSettings } from "../../server/routing/queues/share-settings.ts";
import { checkReady } from "../../server/routing/topics.ts";
import type {
  ListShareConfigsRequest,
  ListShareConfigsResponse,
  RestoreShareConfigsRequest,
} from "../../wire/generated/messages.ts";
import type { Empty, Init } from "../../wire/messages/messages.ts";
import type { Edge } from "../edge.ts";
import { decodePageToken, tokenAfterPage } from "../page-token.ts";
import { refuseField } from "../validate.ts";

/** Answers from the view, because backups must work without a controller. */
export async function listShareConfigs(
  edge: Edge,
  { pageToken }: ListShareConfigsRequest,
  context: CallContext,
): Promise<Init<ListShareConfigsResponse>> {
  const after = decodePageToken(pageToken, "")?.after ?? "";
  checkReady(edge.view);
  const { view } = edge.queues;
  const found = view.configuredShareGroups().filter((name) => name > after && maySee(context, "group", name));
  const page = found.sort().slice(0, limits.pageSize);
  const groups = page.map((group) => {
    const chosen = view.shareSettings(group);
    return {
      group,
      configs: SHARE_CONFIGS.flatMap(({ name, setting }) =>
        setting in chosen ? { name, value: String(chosen[setting]) } : [],
      ),
    };
  });
  return { groups, nextPageToken: tokenAfterPage(page, found, "", (name) => name) };
}

export async function restoreShareConfigs(
  edge: Edge,
  { group, configs, replace }: RestoreShareConfigsRequest,
  context: CallContext,
): Promise<Empty> {
  checkQueueGroupName(group);
  if (configs.length > SHARE_CONFIGS.length)
    refuseField("configs", `has ${configs.length} items`, `the limit is ${SHARE_CONFIGS.length}`);
  const settings = configs.map(({ name, value }, at) => {
    const { setting, allowed, parse } =
      SHARE_CONFIGS.find((config) => config.name === name) ??
      refuseField(`configs[${at}].name`, "is unknown", `use ${SHARE_CONFIGS.map((config) => config.name).join(", ")}`);
    return [setting, parse(value) ?? refuseField(`configs[${at}].value`, `is not valid for ${name}`, `use ${allowed}`)];
  });
  await (replace ? replaceShareSettings : addShareSettings)(edge, group, Object.fromEntries(settings), context);
  return {};
}
