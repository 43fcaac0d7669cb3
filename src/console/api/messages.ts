/**
 * The JSON that the console's page exchanges with its server. Every path is below `/api`. Errors are `ApiError` with a
 * matching HTTP status.
 *
 * | Request | Response |
 * | --- | --- |
 * | `GET /session` | `SessionAnswer` |
 * | `POST /login` with `LoginRequest`, `POST /logout` | `{}`, and the session's cookie |
 * | `POST /login/redirect` with `{ path }`, `POST /login/callback` with the `{ query }` of the provider's redirect | `RedirectAnswer`, and a cookie |
 * | `GET /cluster` | `ClusterAnswer` |
 * | `GET /problems?kind=&topic=&group=` | `ProblemsAnswer` |
 * | `GET /topics?withoutDerived=&ownerTopic=&contains=&order=&after=&pageSize=` | `StatisticsPage<TopicStatistics>` |
 * | `GET /topics/:topic` | `TopicAnswer` |
 * | `GET /topics/:topic/growth` | `GrowthOutlook` |
 * | `GET /groups?contains=&order=&after=&pageSize=&topic=` | `StatisticsPage<GroupStatistics>` |
 * | `GET /groups/:group`, `GET /kafka-group?name=` | `GroupDescription` of the client |
 * | `GET /queues?contains=&order=&after=&pageSize=&topic=` | `StatisticsPage<QueueStatistics>` |
 * | `GET /queues/:topic/:group` | `QueueDescription` of the client |
 * | `GET /queues/:topic/:group/jobs?state=&limit=&search=` | `JobsAnswer` |
 * | `GET /queues/:topic/:group/job?id=` or `?partition=&offset=` | `JobAnswer` |
 * | `GET /queues/:topic/:group/flow?partition=&offset=` | `FlowAnswer` |
 * | `GET /topics/:topic/schedules?contains=`, `GET /topics/:topic/schedules/:schedule` | `SchedulesAnswer`, `WholeSchedule` |
 * | `GET /transactions` | `TransactionList` of the client |
 * | `GET /connections?contains=&order=&after=&pageSize=` | `ConnectionPage` of the client |
 * | `GET /clients?contains=&order=&after=&pageSize=` | `ClientsAnswer` |
 * | `GET /client-connections?protocol=&host=&user=&clientId=&id=`, and the above | `ConnectionPage` of one `ClientIdentity` |
 * | `GET /topics/:topic/traffic?partiesMax=` | `TopicTraffic` of the client |
 * | `GET /load` | `ClusterLoad` of the client |
 * | `GET /history?cluster=true` or `?nodeId=` or `?topic=` or `?group=` or `?topic=&queue=`, with `&durationMs=` | `History` |
 * | `GET /topics/:topic/records?…` (the fields of `RecordQuery`) | lines of `SearchLine`, as the search goes on; ends when the browser cancels the request |
 * | `GET /topics/:topic/records/:partition/:offset` | `WholeRecord` |
 * | `GET /topics/:topic/records/:partition/:offset/value` (also `/key`) | the bytes, as a download |
 * | `POST /topics/:topic/records` with `NewRecord`, and optionally `jobId`, `delayMs`, `priority` and `tenant` | `SentAnswer` |
 * | `POST /topics/:topic/schedules` with `name`, `isNew` and `ScheduleOptions`; key, value and headers are like those of `NewRecord` | `{}` |
 * | `POST /queues/:topic/:group/update` with `QueueOptions` | `QueueSummary` of the client |
 * | `POST /topics` with `CreateTopicOptions` and `name` | `TopicDescription` of the client |
 * | `POST /topics/:topic/update` with `UpdateTopicOptions` | `TopicDescription` |
 * | `POST /topics/:topic/delete`, `POST /topics/:topic/trim` with `{ partition, beforeOffset }`, `POST /topics/:topic/move-leader` with `{ partition, nodeId }` | `{}` |
 * | `POST /groups/:group/reset`, `POST /kafka-group/reset?name=` with `ResetRequest` | `ResetAnswer` |
 * | `POST /groups/:group/delete`, `POST /kafka-group/delete?name=` | `{}` |
 * | `POST /queues/:topic/:group/pause` (also `/resume`, `/delete`), `POST /topics/:topic/schedules/:schedule/delete` | `{}` |
 * | `POST /queues/:topic/:group/drain` | `CountAnswer` |
 * | `POST /queues/:topic/:group/cancel` with `{ job }`: a job id, or `{ partition, offset }` | `CancelAnswer` |
 * | `POST /queues/:topic/:group/retry-dead` (also `/discard-dead`) with `{ job }`: `"all"`, `{ partition, offset }`, or a list of those | `CountAnswer` |
 * | `POST /queues/:topic/:group/reschedule` with `{ job: { partition, offset } }`, and `delayMs` or `deliverAtMs` | `CountAnswer` |
 * | `POST /transactions/:transaction/abort` | `AbortAnswer` |
 * | `POST /connections/:connection/close` | `{}` |
 * | `GET /users?contains=&after=&pageSize=` (also `/tokens`, `/rules`, `/quotas`, `/schemas`) | a page of `ListedUser`, `ListedToken`, `AccessRule`, `Quota`, `SubjectDescription` |
 * | `POST /users` (also `/update`, `/delete`) with `name` and the client's options | `UserDescription` of the client, or `{}` |
 * | `POST /tokens` with `CreateTokenOptions`, `POST /tokens/delete` with `{ user, id }` | `CreatedToken` of the client, `{}` |
 * | `POST /rules` with `{ add, remove }`; `POST /quotas` with `Quota` and `isNew`, which deletes a quota without limits | `{ added, removed }`; `{}` |
 * | `GET /schema?subject=&version=`, `POST /schemas/update` with `{ subject, compatibility }` | `SchemaAnswer`, `{}` |
 * | `POST /schemas`, `POST /schemas/check` with `subject` and `SchemaSource` | `RegisteredSchema` and `SubjectReport` of the client |
 * | `GET /moves`; `GET /cluster/rebalance-plan`, `GET /brokers/:nodeId/replace-plan?successor=` | `MoveList`; `MovePlan` of the client |
 * | `POST /moves` with `{ moves }`, `POST /brokers/:nodeId/drain` (also `/resume`, and `/replace` with `{ successor }`), `POST /topics/:topic/trim-all` | `{}` |
 * | `POST /cluster/upgrade` | `{ level }` |
 * | `GET /playground`, `POST /playground/brokers/:nodeId` with `{ action }` | `PlaygroundAnswer`; 404 unless `quire dev` serves the console |
 * | `POST /playground/acknowledgements` | lines of `Acknowledgement`, while the request is open |
 *
 * Each protocol lists its requests in `web/NAME-answers.ts` of its folder.
 *
 * The server refuses every `POST` with 403 if it comes from another site or lacks the header
 * `Content-Type: application/json`. A read-only console accepts only login and logout. All requests but the first five
 * get 401 if their session has ended, or if they have none and `auth.mode` is required.
 */

import type { AccessRule, CredentialKind } from "../../base/access/access.ts";
import type {
  ClusterStatistics,
  Compatibility,
  ConnectionDescription,
  ConnectionPage,
  FlowDescription,
  JobDescription,
  JobPlace,
  JobState,
  PartitionStatistics,
  ScheduleDescription,
  SchemaVersion,
  TokenDescription,
  TopicDescription,
  UserDescription,
} from "../../client/index.ts";
import type { ConsoleSecurity } from "../console-security.ts";
import type { PlaygroundAction, PlaygroundBroker } from "../playground.ts";

export interface ApiError {
  /** The reason of the `QuireError`, or `HTTP` for an error of the console's server itself. */
  readonly reason: string;
  readonly message: string;
}

/** `token` is an API token or a JWT. */
export type LoginRequest = { readonly user: string; readonly password: string } | { readonly token: string };

export interface SessionAnswer {
  readonly authMode: ConsoleSecurity["authMode"];
  /** Whether the console can change nothing. */
  readonly readOnly: boolean;
  /** Whether a login would be refused, because the connection is not encrypted. */
  readonly needsHttps: boolean;
  /** `ended`: the browser has the cookie of a session that does not exist any more. */
  readonly state: "none" | "active" | "ended";
  /** The user of an active session. */
  readonly user?: string;
  /** The rights of that user. Absent while the cluster does not answer. */
  readonly rights?: {
    readonly unrestricted: boolean;
    readonly rules: readonly AccessRule[];
    readonly credential?: CredentialKind | undefined;
  };
  /** The host of the OpenID Connect provider, if the console can redirect to it. */
  readonly provider?: string;
}

export interface RedirectAnswer {
  /** The address that the browser opens next. */
  readonly location: string;
}

export interface ListedUser extends Omit<UserDescription, "tokens"> {
  /** The number of API tokens and access keys. */
  readonly tokens: number;
}

export interface ListedToken extends TokenDescription {
  readonly user: string;
}

export interface SchemaAnswer extends SchemaVersion {
  readonly compatibility: Compatibility;
  readonly latestVersion: number;
}

export interface ClusterAnswer extends ClusterStatistics {
  readonly clusterId: string;
  /** Whether the console can kill, pause and start brokers. */
  readonly playground: boolean;
  /**
   * The node id of the broker that serves the page. Its console may ask any broker, so `answeredBy` can differ. Missing
   * for the console of `quire dev`, which runs outside the brokers.
   */
  readonly servedBy?: number | undefined;
}

export type ProblemsAnswer = Pick<ClusterStatistics, "problems">;

/** What adding partitions with `keepOrder` would mean. All items are texts for people. */
export interface GrowthOutlook {
  /** The clients whose order cannot be kept. */
  readonly unordered: readonly string[];
  /** Further sentences, for example about what could not be checked. */
  readonly notes: readonly string[];
  /** The groups that are behind, and therefore wait before they read the new partitions. */
  readonly waiting: readonly string[];
  /** False if something could not be checked. An empty list then proves nothing. */
  readonly isComplete: boolean;
}

export interface TopicAnswer {
  readonly topic: TopicDescription;
  readonly partitions: readonly PartitionStatistics[];
}

/** A key, a value or the value of a header. */
export interface Data {
  /** `none`: there is no value. `json`: text that is valid JSON. `text`: other valid UTF-8. `binary`: anything else. */
  readonly kind: "none" | "json" | "text" | "binary";
  /** The beginning of the value, at most 1 kB: as text, or as hexadecimal digits for `binary`. */
  readonly preview: string;
  /** The size of the whole value in bytes. */
  readonly bytes: number;
  /** With `http.schemaRegistry`, for a key or value that names a schema: its JSON, or why there is none. */
  readonly decoded?:
    | { readonly schemaId: number; readonly format: string; readonly data: Data }
    | { readonly schemaId: number; readonly problem: string };
}

export interface FoundRecord {
  readonly partition: number;
  readonly offset: number;
  readonly timestampMs: number;
  readonly key: Data;
  readonly value: Data;
  /** In a search, only the first headers: as many as fit into 1 kB. */
  readonly headers: readonly { readonly name: string; readonly value: Data }[];
}

/**
 * A record with whole key, value and headers: `preview` is complete up to 1 MB. Larger values can only be downloaded.
 */
export interface WholeRecord extends FoundRecord {}

/**
 * A search in the records of a topic. Records are found in the order of their timestamps, newest first with `newest`.
 */
export interface RecordQuery {
  /** The partition to search. Default: all partitions. */
  readonly partition?: number;
  /**
   * Where to begin: `newest` (default) searches back from the newest record; `earliest`, an offset (with `partition`)
   * or a time in milliseconds search forward; `live` waits for new records until the request is closed, and ignores
   * `limit` and `scanMax`. If more than 250 records per second match, only the newest of them are sent.
   */
  readonly from?: "newest" | "earliest" | "live" | `offset:${number}` | `time:${number}`;
  /** The exact key. Only the partitions of this key are searched, unless `partition` or `allPartitions` is set. */
  readonly key?: string;
  /**
   * Whether to search a key in all partitions: its records can be elsewhere if their producer chose the partition, or
   * if partitions were added.
   */
  readonly allPartitions?: boolean;
  /** Text in key, value or headers, without regard to case. */
  readonly text?: string;
  /** The search ends after this many matches. Default: 100, at most 1,000. */
  readonly limit?: number;
  /** The search ends after this many scanned records, and can be continued. Default: 100,000. */
  readonly scanMax?: number;
  /**
   * `SearchLine.resume` of an earlier search, to continue it. `from` is then ignored; the other fields stay the same.
   */
  readonly resume?: string;
}

export type SearchLine =
  | { readonly kind: "record"; readonly record: FoundRecord }
  | {
      readonly kind: "progress";
      readonly scanned: number;
      /** An estimate. */
      readonly total: number;
      readonly matches: number;
      /**
       * Only in the first line of a live search: the partitions that it does not follow, because they have no leader.
       */
      readonly unavailable?: readonly number[];
    }
  | {
      readonly kind: "end";
      readonly scanned: number;
      readonly matches: number;
      /** Absent if every record was scanned. */
      readonly resume?: string;
      /** The partitions that were not searched because they have no leader at present. `resume` includes them. */
      readonly unavailable?: readonly number[];
    }
  | { readonly kind: "error"; readonly error: ApiError };

export interface NewData {
  readonly encoding: "text" | "base64";
  readonly data: string;
}

export interface NewRecord {
  /** Default: the partition of the key. */
  readonly partition?: number;
  readonly key?: NewData;
  /** Absent for a record without a value. */
  readonly value?: NewData;
  /** Kafka's clients tell a null header from an empty one. */
  readonly headers?: readonly { readonly name: string; readonly value: NewData | null }[];
}

export interface SentAnswer extends JobPlace {
  /** The offset of an earlier job with the same id. */
  readonly duplicateOf: number | undefined;
  /** Its place instead, if it is in another partition. */
  readonly original: JobPlace | undefined;
}

export interface ResetRequest {
  readonly topics: readonly string[];
  /** The only partition to reset, if `topics` has one topic. Default: all partitions. */
  readonly partition?: number;
  readonly to: "earliest" | "latest" | { readonly timestampMs: number } | { readonly offset: number };
  /** Whether to return what the reset would do, without doing it. */
  readonly preview: boolean;
}

export interface ResetAnswer {
  readonly partitions: readonly {
    readonly topic: string;
    readonly partition: number;
    readonly before: number | undefined;
    readonly after: number | undefined;
    readonly error: string | undefined;
  }[];
  /** The number of records that the group will process again. */
  readonly again: number;
  /** The number of records that the group will skip. */
  readonly skipped: number;
}

export type ListedState = JobState | "blocked" | "finished";

/** A job with the first 256 bytes of its key, value and result. */
export interface ListedJob
  extends Omit<JobDescription, "keyPreview" | "valuePreview" | "valueBytes" | "resultPreview" | "resultBytes"> {
  readonly key: Data;
  readonly value: Data;
  readonly result: Data;
}

export interface JobsAnswer {
  readonly jobs: readonly ListedJob[];
  /** Otherwise, the jobs are sorted by partition and offset. */
  readonly isNewestFirst: boolean;
}

/** A job with its whole result. */
export interface WholeJob extends ListedJob {
  readonly state: ListedState;
  readonly stack: string | undefined;
}

export interface JobAnswer {
  /** Absent if the job is unknown, or finished and not kept. */
  readonly job: WholeJob | undefined;
}

export interface FlowAnswer {
  /** Absent if the job belongs to no flow. */
  readonly root: FlowDescription | undefined;
}

export interface CountAnswer {
  /** The number of jobs that were changed. */
  readonly count: number;
}

export interface CancelAnswer {
  /** False if the job is unknown, finished or a dead letter. */
  readonly cancelled: boolean;
  readonly wasRunning: boolean;
}

export interface ListedSchedule extends Omit<ScheduleDescription, "keyBytes" | "valueBytes" | "headers"> {
  readonly key: Data;
  readonly value: Data;
}

/** A schedule whose previews are complete. */
export interface WholeSchedule extends ListedSchedule, Pick<WholeRecord, "headers"> {}

export interface SchedulesAnswer {
  /** The first 100 schedules of the topic. */
  readonly schedules: readonly ListedSchedule[];
  readonly total: number;
}

export interface AbortAnswer {
  /** `committed` if the commit came before the abort. */
  readonly outcome: "aborted" | "committed";
}

export interface PlaygroundAnswer {
  readonly brokers: readonly PlaygroundBroker[];
  /** The actions that a broker in each state permits. */
  readonly actions: Readonly<Record<PlaygroundBroker["state"], readonly PlaygroundAction[]>>;
}

/** The outcome of one record that the playground has sent. The records go to one partition for each broker in turn. */
export interface Acknowledgement {
  readonly partition: number;
  readonly sentMs: number;
  /** Absent if the record failed. */
  readonly tookMs?: number;
  readonly error?: string;
}

/** What the connections of one client program have in common. Texts are empty if they are unknown. */
export interface ClientIdentity {
  readonly protocol: string;
  readonly host: string;
  readonly user: string;
  readonly clientId: string;
  /** The id of a connection that counts as a program of its own. */
  readonly id: string;
}

/** The oldest connection of a client program, with the rates and subscriptions of all its connections. */
export interface ClientRow extends ConnectionDescription {
  readonly client: ClientIdentity;
  readonly ids: readonly string[];
  readonly nodeIds: readonly number[];
}

export interface ClientsAnswer extends JoinedConnections {
  readonly items: readonly ClientRow[];
}

export interface JoinedConnections extends ConnectionPage {
  /** Present if the connections are too many to join all of them. */
  readonly part?: { readonly joined: number; readonly connections: number };
}
