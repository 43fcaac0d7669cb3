/**
 * The source code of `member-thread.ts` with all that it imports. `scripts/build.mjs` generates this module. Because
 * the code is a string, the thread can also be started by a program that was bundled into one file.
 */
export declare const program: string;
