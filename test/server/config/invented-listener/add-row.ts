/**
 * Adds a row to the table of listeners. It must run before any module that reads the table, so it needs a process of
 * its own.
 */
import { NEWEST_FEATURE_LEVEL } from "../../../../src/base/feature-level.ts";
import type { ProtocolSettings } from "../../../../src/base/settings/protocol-settings.ts";
import { protocolSettings } from "../../../../src/installed/settings.ts";

(protocolSettings as ProtocolSettings[]).push({
  name: "pigeon",
  title: "Pigeon",
  usualPort: 7070,
  featureLevel: NEWEST_FEATURE_LEVEL,
  clientsFindLeaders: false,
  connectWith: ([first]) => `pigeon://${first}`,
  settings: {},
});
