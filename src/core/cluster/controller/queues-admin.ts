import { checkOwnedGroupChange, partInUse } from "../../../base/queues/served-queue-guards.ts";
import { checkNotCompanion } from "../../../base/topics/companion-topic.ts";
import type { MetadataSections } from "../metadata/metadata-sections.ts";
import type { QueueCommand, QueuesAdmin } from "../queue-info.ts";
import type { ControllerOptions } from "./controller.ts";
import type { MetadataLeader } from "./metadata-leader.ts";

export const queuesAdmin = (
  leader: MetadataLeader,
  { machine, logger }: Pick<ControllerOptions, "machine" | "logger">,
): QueuesAdmin => ({
  async changeQueues(command) {
    // Without the confirmation, a replaced controller could take a change for none, or refuse it because of old
    // metadata.
    await leader.check().readIndex();
    const { sections } = machine.state;
    // Not checked when the command is applied, because a replay of an old log must reach the same result.
    if (command.kind === "configure-queue")
      checkNotCompanion(command.settings.deadLetterTopic ?? command.defaults?.deadLetterTopic ?? "");
    checkOwner(command, sections);
    const id = unchangedId(command, sections);
    if (id !== undefined) return { id, version: sections.queues.version };
    const change = await leader.propose(command);
    const { topic, name }: { topic?: string; name: string } =
      command.kind === "set-schedule" ? command.schedule : command;
    logger.info({ topic, name, ...(command.kind === "configure-queue" && command.settings) }, MESSAGES[command.kind]);
    return change;
  },
  controllerLeadership: () => leader.check().leadership,
  async confirmController() {
    await leader.check().readIndex();
  },
});

const MESSAGES: Record<QueueCommand["kind"], string> = {
  "configure-queue": "queue group configured",
  "configure-share-group": "share group configured",
  "delete-queue": "queue group deleted",
  "set-schedule": "schedule set",
  "delete-schedule": "schedule deleted",
};

/** @throws QuireError PRECONDITION_FAILED if the command would break the AMQP queue that its group serves */
function checkOwner(command: QueueCommand, { queues }: MetadataSections): void {
  if (command.kind !== "configure-queue" && command.kind !== "delete-queue") return;
  const group = queues.groupsOf(command.topic).find(({ name }) => name === command.name);
  if (group?.amqp === undefined) return;
  if (command.kind === "delete-queue") throw partInUse("the queue group", group.amqp);
  checkOwnedGroupChange(group, command.settings);
}

/**
 * Returns the id of the group or schedule if the command would change nothing.
 *
 * @throws QuireError the refusal of the command
 */
function unchangedId(command: QueueCommand, sections: MetadataSections): number | undefined {
  const { queues } = sections;
  if (command.kind === "configure-queue") {
    const group = queues.configured(command, sections);
    return group === queues.group(group.id) ? group.id : undefined;
  }
  if (command.kind === "configure-share-group") return Object.keys(command.change).length === 0 ? 0 : undefined;
  if (command.kind !== "set-schedule") return undefined;
  const schedule = queues.scheduled(command, sections);
  return queues.schedulesOf(schedule.topic).includes(schedule) ? schedule.id : undefined;
}
