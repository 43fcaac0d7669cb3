/** `connect.ts` and the modules that it imports, in one file that `npm run build` generates. Node takes a millisecond or more to find and load each module. */
export { connect } from "./connect.js";
