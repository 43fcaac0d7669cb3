export { formatBytes, formatDuration } from "../base/text/exact-units.js";
export { durationAmbiguity, numberAmbiguity, parseBytes, parseCount, parseDuration } from "../base/text/parse-units.js";
