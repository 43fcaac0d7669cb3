/** Texts about the sources of load, which the page and `quire top` share. */
import { shownUser } from "../../../base/load/load-source.js";
import type { ClusterLoad, LoadSource } from "../../../client/index.js";
import { missingBrokerTexts } from "./connections.js";

export const sourceName = ({ kind, name }: LoadSource): string => (kind === "user" ? shownUser(name) : name);

export const missingLoadTexts = (load: ClusterLoad): string[] => missingBrokerTexts(load, "load is");
