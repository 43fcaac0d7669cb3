import { spawn } from "node:child_process";
import type { Socket } from "node:net";

/**
 * Lets a suspended process continue if this process ends first, even if it is killed. Otherwise, the suspended process
 * would never notice the end of its parent, and would remain.
 *
 * @returns a function that ends this provision
 */
export function resumeOnExit(pid: number): () => void {
  // The standard input of the shell ends with this process. In a process group of its own, the shell gets no Ctrl-C.
  const shell = spawn("/bin/sh", ["-c", 'read -r line; kill -CONT "$1"', "sh", String(pid)], {
    stdio: ["pipe", "ignore", "ignore"],
    detached: true,
  });
  // Without a shell, the provision is missing, but the process can still be suspended.
  shell.on("error", () => {});
  shell.unref();
  (shell.stdin as Socket).unref();
  return () => void shell.kill("SIGKILL");
}
