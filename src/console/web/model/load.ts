/** Texts about the sources of load, which the page and `quire top` share. */
import { shownUser } from "../../../base/load/load-source.ts";
import type { ClusterLoad, LoadSource } from "../../../client/index.ts";
import { missingBrokerTexts } from "./connections.ts";

export const sourceName = ({ kind, name }: LoadSource): string => (kind === "user" ? shownUser(name) : name);

export const missingLoadTexts = (load: ClusterLoad): string[] => missingBrokerTexts(load, "load is");
