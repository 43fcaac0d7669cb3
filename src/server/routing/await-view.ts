import type { Clock } from "../../base/ports.ts";
import type { GroupsView } from "../../core/cluster/group-info.ts";
import type { ClusterView } from "../../core/cluster/view.ts";

/**
 * Waits until the cluster view changes and `shows` then returns true. Also resolves after `waitMs`, and when `signal`
 * is aborted.
 */
export function awaitView(
  { view, clock }: { readonly view: ClusterView; readonly clock: Clock },
  waitMs: number,
  signal: AbortSignal,
  shows: () => boolean,
): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) return resolve();
    const end = (): void => {
      unwatch();
      timer.cancel();
      signal.removeEventListener("abort", end);
      resolve();
    };
    const unwatch = view.watch(() => {
      if (shows()) end();
    });
    const timer = clock.after(waitMs, end);
    signal.addEventListener("abort", end, { once: true });
  });
}

/** Resolves when `shows` returns true, now or after a change of the consumer groups. Also resolves after `waitMs`. */
export function awaitGroups(
  { groups, clock }: { readonly groups: GroupsView; readonly clock: Clock },
  waitMs: number,
  shows: () => boolean,
): Promise<void> {
  return new Promise((resolve) => {
    if (shows()) return resolve();
    const end = (): void => {
      unwatch();
      timer.cancel();
      resolve();
    };
    const unwatch = groups.watchGroups(() => {
      if (shows()) end();
    });
    const timer = clock.after(waitMs, end);
  });
}
