/** Why a message leaves its queue as a dead letter. Clients read these words in `x-death`. */
export type DeathReason = "rejected" | "expired" | "maxlen" | "delivery_limit";
