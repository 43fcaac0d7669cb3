/** The messages of security.proto. */
import type { GeneratedMessage } from "./generated-message.js";

export type GetCallerResponse = GeneratedMessage<"GetCallerResponse">;
export type SetUserRequest = GeneratedMessage<"SetUserRequest">;
export type SetUserResponse = GeneratedMessage<"SetUserResponse">;
export type DeleteUserRequest = GeneratedMessage<"DeleteUserRequest">;
export type ListUsersRequest = GeneratedMessage<"ListUsersRequest">;
export type ListUsersResponse = GeneratedMessage<"ListUsersResponse">;
export type CreateTokenRequest = GeneratedMessage<"CreateTokenRequest">;
export type CreateTokenResponse = GeneratedMessage<"CreateTokenResponse">;
export type DeleteTokenRequest = GeneratedMessage<"DeleteTokenRequest">;
export type ChangeRulesRequest = GeneratedMessage<"ChangeRulesRequest">;
export type ChangeRulesResponse = GeneratedMessage<"ChangeRulesResponse">;
export type ListRulesRequest = GeneratedMessage<"ListRulesRequest">;
export type ListRulesResponse = GeneratedMessage<"ListRulesResponse">;
export type SetQuotaRequest = GeneratedMessage<"SetQuotaRequest">;
export type ListQuotasRequest = GeneratedMessage<"ListQuotasRequest">;
export type ListQuotasResponse = GeneratedMessage<"ListQuotasResponse">;
