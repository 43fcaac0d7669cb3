import type { Logger } from "../base/ports.js";
import { isBefore, NEWEST_RELEASE } from "../base/settings/compatibility.js";
import type { MetadataMachine } from "../core/cluster/metadata/metadata-machine.js";
import type { ClusterView } from "../core/cluster/view.js";
import type { EffectiveConfig } from "../server/config/effective-config.js";

/** Keeps the defaults in step with the metadata. Call it before other watchers are added, which may read them. */
export function followCompatibility(effective: EffectiveConfig, metadata: MetadataMachine): void {
  const follow = (): void => effective.follow(metadata.state.sections.featureLevel.compatibility);
  metadata.watch(follow);
  follow();
}

/** Logs the cluster's value once the metadata is current, and each change. The usual case needs no line at a start. */
export function logCompatibility(view: ClusterView, own: string, logger: Logger): void {
  let logged: string | undefined;
  view.watch(() => {
    const { ready, compatibility } = view;
    if (!ready || compatibility === logged) return;
    const isChange = logged !== undefined;
    logged = compatibility;
    if (own !== "" && own !== compatibility)
      logger.warn(
        { compatibility: own, ofCluster: compatibility },
        "the setting compatibility differs from the value of the cluster; " +
          "give all brokers the same setting, or remove it and use quire cluster compatibility",
      );
    else if (isBefore(compatibility, NEWEST_RELEASE))
      logger.info({ compatibility }, "using the defaults of an earlier release; see quire cluster compatibility");
    else if (isChange) logger.info({ compatibility }, "using the defaults of this release");
  });
}
