/** What the page offers to the user. This only spares the user a refusal: the brokers decide. */
import { allows, type Operation, type Permission } from "../../../base/access/access.js";
import { session } from "./session.js";

export const onTopic = (operation: Operation, name: string): Permission => ({ operation, resource: "topic", name });
export const onGroup = (operation: Operation, name: string): Permission => ({ operation, resource: "group", name });
export const onCluster = (operation: Operation): Permission => ({ operation, resource: "cluster", name: "" });
export const DESCRIBE_CLUSTER = onCluster("describe");

export const isRestricted = (): boolean => session.value?.rights?.unrestricted === false;

/** Whether the user is known to lack a permission. */
export const lacks = (permission: Permission): boolean => isRestricted() && !allows(session.value?.rights?.rules ?? [], permission);

/** Whether the console is not read-only. False until the server has said so. */
export const offersChanges = (): boolean => session.value?.readOnly === false;

export const mayChange = (permission: Permission): boolean => offersChanges() && !lacks(permission);

/** Whether the user may create a topic of some name. A rule's pattern stands for the names that it matches. */
export const mayCreateTopics = (): boolean =>
  offersChanges() &&
  (!isRestricted() || (session.value?.rights?.rules ?? []).some(({ resource, name }) => resource === "topic" && !lacks(onTopic("create", name))));

/** A sentence for a user who lacks the permission. */
export const reasonOf = ({ operation, resource, name }: Permission): string =>
  `You lack the permission “${operation}” on the ${resource}${name === "" ? "" : ` ${name}`}.`;
