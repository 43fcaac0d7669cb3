import { quireTests } from "./quire-tests.ts";

quireTests("java-old");
