/**
 * The source code of `member-thread.js`, bundled with Quire's own modules. `scripts/build.mjs` generates this module.
 * Because the code is a string, the thread can also be started by a program that was bundled into one file. In
 * `quiremq-client` it contains gRPC too. In `quiremq` it loads the installed gRPC, which it searches from the file that
 * `workerData` names.
 */
export declare const program: string;

/** Returns the URL of this module. @throws ReferenceError in a bundle that is an ES module */
export declare const location: () => string;
