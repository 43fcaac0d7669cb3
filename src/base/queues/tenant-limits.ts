import { QUEUE_NUMBERS } from "./queue-setting-rows.ts";

/** The limits that each tenant of a queue group has. 0 means no limit. */
export interface TenantLimits {
  readonly concurrency: number;
  readonly rate: number;
  readonly ratePeriodMs: number;
}

type TenantSetting = "tenantConcurrencyMax" | "tenantRateMax" | "tenantRatePeriodMs";

export const tenantLimitsOf = (settings: { readonly [Name in TenantSetting]?: number | undefined }): TenantLimits => ({
  concurrency: settings.tenantConcurrencyMax ?? 0,
  rate: settings.tenantRateMax ?? 0,
  ratePeriodMs: settings.tenantRatePeriodMs ?? QUEUE_NUMBERS.tenantRatePeriodMs.value,
});
