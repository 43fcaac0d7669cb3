import { pathOf, withQuery } from "../shell/requests.ts";

/** A Quire group and a Kafka group can have the same name. */
export interface GroupId {
  readonly group: string;
  readonly kafka?: boolean | undefined;
}

export const groupKey = ({ group, kafka }: GroupId): string => `${kafka ? "kafka" : "quire"} ${group}`;

/**
 * Returns the address of a group in the API. The name of a Kafka group is a parameter, because it can be `..` or
 * contain slashes.
 */
export const groupPath = ({ group, kafka }: GroupId, ...action: readonly string[]): string =>
  kafka ? withQuery(pathOf("kafka-group", ...action), { name: group }) : pathOf("groups", group, ...action);

export const KafkaTag = () => <span class="tag">Kafka</span>;

export const ProtocolTag = ({ protocol }: { readonly protocol: string }) => <span class="tag">{protocol}</span>;

export const GroupName = ({ group, kafka, protocol }: GroupId & { readonly protocol?: string }) => (
  <>
    {kafka || protocol !== undefined ? <bdi>{group} </bdi> : group}
    {kafka && <KafkaTag />}
    {protocol !== undefined && <ProtocolTag protocol={protocol} />}
  </>
);
