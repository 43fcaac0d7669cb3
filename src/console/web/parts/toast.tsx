import { signal } from "@preact/signals";
import type { ComponentChildren } from "preact";
import type { Timer } from "../../../base/ports.ts";
import { browserClock } from "../browser-clock.ts";

const SHOWN_MS = 6_000;

const message = signal<ComponentChildren>("");
let timer: Timer | undefined;

/** Says for a few seconds what was done, or what has failed. */
export function toast(text: ComponentChildren): void {
  message.value = text;
  timer?.cancel();
  timer = browserClock.after(SHOWN_MS, () => {
    message.value = "";
  });
}

/** The element always exists, because screen readers announce only changes. */
export const ToastPlace = () => (
  <div class="toast" role="status">
    {message.value !== "" && <p>{message.value}</p>}
  </div>
);
