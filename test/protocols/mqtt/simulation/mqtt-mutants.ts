/** The numbers are those of the invariants in src/protocols/mqtt/service/README.md. */
import { inMix, type Mutant, mutantsOf } from "../../../simulation/mutants/mutant.ts";

const mutant = mutantsOf("mqtt");
const inFolder =
  (folder: string) =>
  (name: string, file: string, find: string, replace: string): Mutant =>
    mutant(`mqtt ${name}`, [`${folder}/${file}.ts`, find, replace]);
const inHost = inFolder("protocols/mqtt/service/host");
const inState = inFolder("protocols/mqtt/state/sessions");
const inService = inFolder("protocols/mqtt/service");

const growthMutants: readonly Mutant[] = [
  inMix(
    ["producer", "growth", "mqtt persistent sessions"],
    inState("10: a backlog ignores the fences", "backlogs", "oldestIn(ancestor) < fence", "false"),
  ),
  inMix(
    ["growth", "mqtt retained"],
    inService("a scan does not wait for the retained messages of a child", "retained/led-source", "end > 0", "false"),
  ),
];

export const mqttMutants: readonly Mutant[] = [
  ...growthMutants,
  inHost("6: an online does not wait for earlier wills", "publisher", "message.name === unsettledWill?.name", "false"),
  inState("6: an earlier will is not cancelled", "session-table", "const session of replaced", "const session of []"),
  inState("overlaps: a stored session gets one copy", "deliveries", "taken.flatMap(copiesOf)", "taken"),
];
