import { join } from "node:path";
import { resolve } from "../../../src/node/settings.js";
import { readSettingsFile } from "../../../src/server/config/read-file.js";
import type { Workspace } from "../certs/workspace.js";

export const fileOf = (space: Workspace, nodeId: number): string => join(space.root, `broker-${nodeId}`, "quire.yaml");
export const configOf = (space: Workspace, nodeId: number) =>
  resolve({ file: readSettingsFile(fileOf(space, nodeId)) }).config;
