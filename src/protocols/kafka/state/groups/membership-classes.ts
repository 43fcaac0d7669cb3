import { ClassicMembership } from "./classic/classic-membership.js";
import { ConsumerMembership } from "./consumer/consumer-membership.js";
import type { GroupType } from "./kafka-groups-port.js";
import type { MembershipClass } from "./membership.js";

/** The classes with which a new leader continues the stored groups. */
export const membershipClasses: { readonly [Type in GroupType]?: MembershipClass } = {
  classic: ClassicMembership,
  consumer: ConsumerMembership,
};
