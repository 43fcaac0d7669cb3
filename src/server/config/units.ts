export { formatBytes, formatDuration } from "../../base/text/exact-units.js";
export { durationAmbiguity, lenient, numberAmbiguity, parseBytes, parseDuration } from "../../base/text/parse-units.js";
