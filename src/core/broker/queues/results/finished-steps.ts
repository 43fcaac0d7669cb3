/** The setting `keepFinished` as the replicated state has it. */
export interface Keeping {
  /** 0 if the group keeps nothing. */
  readonly ms: number;
  readonly bytes: number;
  /** The `QueuesView.version` from which the leader has taken the setting. */
  readonly version: number;
}

/** The steps about the finished jobs of a group. */
export type FinishedStep = { readonly group: number } & (
  | (Keeping & { readonly kind: "keep-finished" })
  /** Drops the pages whose time is over. */
  | { readonly kind: "sweep-finished"; readonly nowMs: number }
  /**
   * Adds rows of `FinishedStore.export`, in base64, if the group keeps finished jobs. It finishes no job, and may be
   * repeated.
   */
  | { readonly kind: "import-finished"; readonly rows: string }
);
