import { join } from "node:path";
import { resolve } from "../../../src/node/settings.ts";
import { readSettingsFile } from "../../../src/server/config/read-file.ts";
import type { Workspace } from "../certs/workspace.ts";

export const fileOf = (space: Workspace, nodeId: number): string => join(space.root, `broker-${nodeId}`, "quire.yaml");
export const configOf = (space: Workspace, nodeId: number) =>
  resolve({ file: readSettingsFile(fileOf(space, nodeId)) }).config;
