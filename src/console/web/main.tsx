import { render } from "preact";
import { protocolPages } from "../../installed/web.js";
import { App } from "./shell/app.js";
import { listenForKeys } from "./shell/keyboard.js";
import { Protocols } from "./shell/protocol-pages.js";
import { followLinks } from "./shell/route.js";
import { finishRedirect } from "./shell/session.js";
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
