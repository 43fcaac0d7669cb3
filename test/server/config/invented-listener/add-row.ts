import type { ProtocolSettings } from "../../../../src/base/settings/protocol-settings.ts";
import { protocolSettings } from "../../../../src/installed/settings.ts";

(protocolSettings as ProtocolSettings[]).push({
  name: "pigeon",
  title: "Pigeon",
  usualPort: 7070,
  clientsFindLeaders: false,
  connectWith: ([first]) => `pigeon://${first}`,
  settings: {},
});
