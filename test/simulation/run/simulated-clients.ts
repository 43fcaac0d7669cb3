import { simulatedProtocols } from "../../support/installed/simulation.ts";
import { growthSimulation } from "./growth/growth-simulation.ts";
import type { SimulatedProtocol } from "./simulated-protocol.ts";

/** The workloads that bring their own clients and checks. */
export const simulatedClients: readonly SimulatedProtocol[] = [growthSimulation, ...simulatedProtocols];
