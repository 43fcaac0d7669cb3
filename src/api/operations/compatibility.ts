import type { CallContext } from "../../base/call-context.js";
import { QuireError } from "../../base/errors.js";
import { metadataNotRead } from "../../base/refusals.js";
import {
  type ClusterCompatibility,
  NEWEST_RELEASE,
  parseRelease,
  RELEASES,
} from "../../base/settings/compatibility.js";
import { shown } from "../../base/shown.js";
import { awaitBrokers, BROKER_WAIT_MS_MAX } from "../../server/routing/await-brokers.js";
import { awaitView } from "../../server/routing/await-view.js";
import type { Edge } from "../edge.js";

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
