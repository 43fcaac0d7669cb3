import { quireTests } from "./quire-tests.js";

quireTests("python");
