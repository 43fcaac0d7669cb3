import { springProgramTest } from "./remoting/guide-tests.ts";
import { remotingTests } from "./remoting/quire-tests.ts";

remotingTests("spring");
springProgramTest();
