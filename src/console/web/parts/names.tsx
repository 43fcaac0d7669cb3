/** Shows topics and queue groups under the names that their users gave them, and finds their pages. */
import { useContext } from "preact/hooks";
import { type Displayed, shownKind, shownName } from "../../../base/topics/display-name.ts";
import type { TopicAnswer } from "../../api/messages.ts";
import { usePolled } from "../shell/polled.ts";
import { Protocols } from "../shell/protocol-pages.ts";
import { pathOf } from "../shell/requests.ts";
import { links } from "../shell/route.ts";

/** The name of a topic, or with `group` of a queue group. A small line below it says what it is, or where. */
export function Name({ topic, group, display }: Displayed) {
  const below = placeOf({ topic, group, display });
  if (below === "") return <>{topic}</>;
  return (
    <span class="job-name">
      <bdi>{shownName({ topic, group, display })}</bdi> <small>{below}</small>
    </span>
  );
}

function placeOf({ topic, group, display }: Displayed): string {
  if (display === undefined) return group ? topic : "";
  // Programs need the topic's own name to read it.
  if (display.role !== "") return topic;
  return group && display.vhost === "" ? `${display.kind} of ${topic}` : shownKind(display);
}

/** Returns a function that finds the page of a topic or queue group: that of its protocol, if there is one. */
export function usePageOf(): (row: Displayed) => string {
  const protocols = useContext(Protocols);
  return ({ topic, group, display }) =>
    protocols.flatMap(({ pageOf }) => (display && pageOf?.(display)) ?? [])[0] ??
    (group ? links.queue(topic, group) : links.topic(topic));
}

/** A display name hardly ever changes. */
const NAME_POLL_MS = 300_000;

/** For a page or a dialog that knows only the topic's own name, which it returns until the answer arrives. */
export function useShownTopic(topic: string): string {
  const { answer } = usePolled<TopicAnswer>(pathOf("topics", topic), NAME_POLL_MS);
  return shownName({ topic, display: answer?.topic.name === topic ? answer.topic.display : undefined });
}
