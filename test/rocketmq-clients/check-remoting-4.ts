import { remotingTests } from "./remoting/quire-tests.ts";

remotingTests("java4");
