/** Rare paths of a broker, by the line that it logs on them. The long suite must reach each one. */
export const RARE_LOG_LINES: readonly string[] = [
  "a replica stopped because of an error",
  "the end of a log may be missing; this replica does not vote until the other replicas have repaired it",
  "a damaged file was repaired; check the disk",
  "this data folder went back in time: another broker has seen a later state of it; " +
    "its replicas do not count until the other brokers have repaired them",
  "both copies of the database went back in time, for example because their *.log files were deleted; " +
    "the replicas of this broker do not count until the other brokers have repaired them",
  "could not reconcile a replica set yet; trying again",
  "the disk writes again: this broker reopens its data folder",
  "this broker reopens its data folder, and copies the cluster metadata",
  "this broker could not reopen its data folder, and tries again",
  "the disk is nearly full: records from producers are refused",
  "the disk is nearly full: records from leaders are refused too",
  "the disk has enough free space again",
  "the links of this broker are intact again, and it may lead",
  "the system clock differs from the clocks of the other brokers and is ignored; correct it, for example with NTP",
  "a group member sent no heartbeat within its session timeout",
  "a change to a consumer group was refused",
  "feature level raised",
];
