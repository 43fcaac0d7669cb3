import type { CallContext } from "../../base/call-context.ts";
import { QuireError } from "../../base/errors.ts";
import { metadataNotRead } from "../../base/refusals.ts";
import {
  type ClusterCompatibility,
  NEWEST_RELEASE,
  parseRelease,
  RELEASES,
} from "../../base/settings/compatibility.ts";
import { shown } from "../../base/shown.ts";
import { awaitBrokers, BROKER_WAIT_MS_MAX } from "../../server/routing/await-brokers.ts";
import { awaitView } from "../../server/routing/await-view.ts";
import type { Edge } from "../edge.ts";

/** @throws QuireError NOT_READY */
export function getCompatibility({ view, ownDefaults }: Edge): ClusterCompatibility {
  if (!view.ready) throw metadataNotRead(view.self);
  return { release: view.compatibility, newestRelease: NEWEST_RELEASE, nodeId: view.self, ...ownDefaults };
}

/** Resolves when all connected brokers use the value. @throws QuireError INVALID_FIELD, FEATURE_LEVEL_UNSUPPORTED */
export async function setCompatibility(
  edge: Edge,
  request: { readonly release: string },
  context: CallContext,
): Promise<object> {
  const release = parseRelease(request.release);
  if (release === undefined)
    throw new QuireError("INVALID_FIELD", `release is ${shown(request.release)}; use one of ${RELEASES.join(", ")}`, {
      details: { field: "release" },
    });
  const accessVersion = await edge.controllerCalls.setCompatibility({ release }, context);
  const isShown = (): boolean => edge.view.access.version >= accessVersion;
  if (!isShown()) await awaitView(edge, BROKER_WAIT_MS_MAX, context.signal, isShown);
  await awaitBrokers(edge, { accessVersion }, context);
  return {};
}
