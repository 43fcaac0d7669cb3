import { confirmChange } from "../parts/confirm.tsx";
import { post } from "../shell/requests.ts";
import { groupPath } from "./group-name.tsx";

export const deleteGroup = (name: string, kafka: boolean): void =>
  confirmChange({
    title: `Delete the consumer group ${name}?`,
    children: (
      <p>
        The committed offsets of <code>{name}</code> are deleted. If consumers join the group again, they begin at their
        start offset: they may process records again, or skip some.
      </p>
    ),
    action: "Delete the group",
    isDangerous: true,
    run: () => post(groupPath({ group: name, kafka }, "delete")),
    destination: () => "/groups",
  });
