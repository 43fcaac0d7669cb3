import { clientProgramTest } from "./remoting/guide-tests.ts";
import { remotingTests } from "./remoting/quire-tests.ts";

remotingTests("java5");
clientProgramTest();
