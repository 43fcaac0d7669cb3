import { systemClock } from "../../base/system-ports.js";

const CHECK_MS = 500;
let isWatching = false;

/**
 * If npm started this process, sends SIGTERM to this process when its parent process has ended. npm forwards SIGINT and
 * SIGTERM, but npm may also be killed, and then forwards nothing. Besides, npm starts commands through a shell, which
 * does not forward signals. Scripts such as `npm start` replace this shell with `exec`, but `npx quire dev` does not.
 */
export function endWithNpm(parentOfThis: () => number = () => process.ppid): void {
  if (isWatching || process.env["npm_lifecycle_event"] === undefined) return;
  isWatching = true;
  const parent = parentOfThis();
  const timer = systemClock.every(CHECK_MS, () => {
    if (parentOfThis() === parent) return;
    timer.cancel();
    process.kill(process.pid, "SIGTERM");
  });
}
