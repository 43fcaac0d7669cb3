import { KIB } from "../../base/limits.ts";
import type { Clock, Timer } from "../../base/ports.ts";
import type { Audit, AuditEvent } from "./audit.ts";

/** The object of a change comes from a request, which can have megabytes. */
const OBJECT_LENGTH_MAX = 256 * KIB;
/** An invalid request has changed nothing, and any user can send one about its own tokens. */
const INVALID_OBJECT_LENGTH_MAX = KIB;
/**
 * The maximum number of refusals in one second. Anybody can cause them, and must not be able to fill the disk or to
 * displace other lines.
 */
const REFUSALS_PER_SECOND = 100;

/**
 * Turns events into the lines of the audit log. Refusals above a limit are only counted, in a line with the event
 * `omitted`.
 *
 * Changes continue when the disk of the audit log is full, because an operator needs them to free space.
 */
export class AuditLog {
  readonly #clock: Clock;
  readonly #write: (line: Readonly<Record<string, unknown>>) => void;
  /** The refusals of the current second, including the omitted ones. */
  #refusals = 0;
  #timer: Timer | undefined;

  constructor(clock: Clock, write: (line: Readonly<Record<string, unknown>>) => void) {
    this.#clock = clock;
    this.#write = write;
  }

  readonly record: Audit = (event) => {
    if (isRefusal(event)) {
      if (this.#refusals === 0) this.#timer = this.#clock.after(1_000, () => this.flush());
      this.#refusals += 1;
      if (this.#refusals > REFUSALS_PER_SECOND) return;
    }
    this.#write(lineOf(event));
  };

  /** Reports the omitted refusals, and begins a new second. */
  flush(): void {
    this.#timer?.cancel();
    if (this.#refusals > REFUSALS_PER_SECOND)
      this.#write({ event: "omitted", refusals: this.#refusals - REFUSALS_PER_SECOND });
    this.#refusals = 0;
  }
}

/** A change can end with a denial if its handler checks the permissions. */
const isRefusal = ({ event, fields }: AuditEvent): boolean =>
  event === "change" ? fields["outcome"] === "PERMISSION_DENIED" : event !== "login";

function lineOf({
  event,
  caller: { principal, credential, address, clientId },
  fields,
}: AuditEvent): Readonly<Record<string, unknown>> {
  const line = {
    event,
    user: principal ?? null,
    credential,
    address,
    ...(clientId !== undefined && { clientId }),
    ...fields,
  };
  const object = JSON.stringify(fields["object"]) ?? "";
  const lengthMax = String(fields["outcome"]).startsWith("INVALID_") ? INVALID_OBJECT_LENGTH_MAX : OBJECT_LENGTH_MAX;
  return object.length <= lengthMax
    ? line
    : { ...line, object: undefined, objectBeginning: object.slice(0, lengthMax) };
}
