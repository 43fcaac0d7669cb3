/**
 * What a person has chosen in this browser. Without storage, for example in a private window, the choice lasts as long
 * as the page.
 */
import { computed, effect, signal } from "@preact/signals";
import type { Zone } from "../model/format.ts";

type Theme = "system" | "light" | "dark";

function stored(name: string): string | null {
  try {
    return localStorage.getItem(name);
  } catch {
    return null;
  }
}

function store(name: string, value: string): void {
  try {
    localStorage.setItem(name, value);
  } catch {
    // The choice is not kept.
  }
}

const storedTheme = stored("quire.theme");
export const theme = signal<Theme>(storedTheme === "light" || storedTheme === "dark" ? storedTheme : "system");
export const zone = signal<Zone>(stored("quire.zone") === "UTC" ? "UTC" : "local");

const systemDark = matchMedia("(prefers-color-scheme: dark)");
const isSystemDark = signal(systemDark.matches);
systemDark.addEventListener("change", () => {
  isSystemDark.value = systemDark.matches;
});

/** Whether the page is dark now. */
export const isDark = computed(() => (theme.value === "system" ? isSystemDark.value : theme.value === "dark"));

effect(() => {
  document.documentElement.dataset["theme"] = isDark.value ? "dark" : "light";
  store("quire.theme", theme.value);
});
effect(() => store("quire.zone", zone.value));
