// `npm start`: runs `quire dev`, in this process, so that Ctrl-C reaches no process in between.
import "./build.mjs";

process.argv.splice(2, 0, "dev");
await import("../dist/package/main.js");
