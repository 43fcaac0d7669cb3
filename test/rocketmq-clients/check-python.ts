import { quireTests } from "./quire-tests.ts";

quireTests("python");
