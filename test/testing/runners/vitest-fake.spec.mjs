import { test, vi } from "vitest";
import scenario from "./scenario.cjs";

vi.useFakeTimers();
const loaded = { ...(await import("quiremq")), ...(await import("quiremq/testing")) };

test("with timers that were fake before the import", () => scenario(loaded));
