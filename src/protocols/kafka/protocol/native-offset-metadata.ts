/**
 * The metadata of the offsets that OffsetFetch reports for Quire's own groups. A mirror must not take them for the
 * commits of a Kafka group.
 */
export const NATIVE_OFFSET_METADATA = "quire:native";
