import { simulatedProtocols } from "../../support/installed/simulation.js";
import { growthSimulation } from "./growth/growth-simulation.js";
import type { SimulatedProtocol } from "./simulated-protocol.js";

/** The workloads that bring their own clients and checks. */
export const simulatedClients: readonly SimulatedProtocol[] = [growthSimulation, ...simulatedProtocols];
