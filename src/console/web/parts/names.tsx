/** Shows topics and queue groups under the names that their users gave them, and finds their pages. */
import { useContext } from "preact/hooks";
import { type Displayed, shownKind, shownName } from "../../../base/topics/display-name.js";
import { Protocols } from "../shell/protocol-pages.js";
import { links } from "../shell/route.js";

/** The name of a topic, or with `group` of a queue group. A small line below it says what it is, or where. */
export function Name({ topic, group, display }: Displayed) {
  const kind = display === undefined ? "" : shownKind(display);
  // A queue that a protocol has named is unique without its topic.
  const place = group && !display?.vhost && !display?.role ? topic : "";
  const below = [kind, place].filter((text) => text !== "").join(" of ");
  if (below === "") return <>{shownName({ topic, group, display })}</>;
  return (
    <span class="job-name">
      <bdi>{shownName({ topic, group, display })}</bdi> <small>{below}</small>
    </span>
  );
}

/** Returns a function that finds the page of a topic or queue group: that of its protocol, if there is one. */
export function usePageOf(): (row: Displayed) => string {
  const protocols = useContext(Protocols);
  return ({ topic, group, display }) =>
    protocols.flatMap(({ pageOf }) => (display && pageOf?.(display)) ?? [])[0] ??
    (group ? links.queue(topic, group) : links.topic(topic));
}
