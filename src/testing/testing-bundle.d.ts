/** `start-test-cluster.ts` and the modules that it imports, in one file that `npm run build` generates. Test runners load it again for each test file. */
export { startTestCluster } from "./start-test-cluster.js";
