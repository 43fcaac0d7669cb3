import { QUEUE_NUMBERS, type QueueSettings } from "./queue-settings.js";

/** The limits that each tenant of a queue group has. 0 means no limit. */
export interface TenantLimits {
  readonly concurrency: number;
  readonly rate: number;
  readonly ratePeriodMs: number;
}

/** The values of the settings that a group has never been given. */
export const TENANT_DEFAULTS = {
  tenantConcurrencyMax: 0,
  tenantRateMax: 0,
  tenantRatePeriodMs: QUEUE_NUMBERS.tenantRatePeriodMs.value,
} as const;

export const tenantLimitsOf = (
  settings: { readonly [Name in keyof typeof TENANT_DEFAULTS]?: QueueSettings[Name] | undefined },
): TenantLimits => ({
  concurrency: settings.tenantConcurrencyMax ?? 0,
  rate: settings.tenantRateMax ?? 0,
  ratePeriodMs: settings.tenantRatePeriodMs ?? TENANT_DEFAULTS.tenantRatePeriodMs,
});
