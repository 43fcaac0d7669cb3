import { remotingTests } from "./remoting/quire-tests.js";

remotingTests("spring");
