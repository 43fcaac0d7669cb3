import { render } from "preact";
import { protocolPages } from "../../installed/web.ts";
import { App } from "./shell/app.tsx";
import { listenForKeys } from "./shell/keyboard.tsx";
import { Protocols } from "./shell/protocol-pages.ts";
import { followLinks } from "./shell/route.ts";
import { finishRedirect } from "./shell/session.ts";
import "uplot/dist/uPlot.min.css";
import "./styles/main.css";

followLinks();
listenForKeys();
const place = document.getElementById("app");
const isLeaving = location.pathname === "/login/callback" && (await finishRedirect());
if (place !== null && !isLeaving) {
  render(
    <Protocols.Provider value={protocolPages}>
      <App />
    </Protocols.Provider>,
    place,
  );
}
