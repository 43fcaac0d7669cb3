import { useSignal } from "@preact/signals";
import type { ComponentChildren } from "preact";
import { useEffect } from "preact/hooks";
import { get, messageOf } from "../shell/requests.ts";
import { AdvisedUpgrade } from "./confirm.tsx";
import { Skeleton } from "./state.tsx";

interface FetchedProps<Answer> {
  readonly path: string;
  /** Shown below the message of a failure. */
  readonly fallback?: ComponentChildren;
  readonly children: (answer: Answer) => ComponentChildren;
}

/** Requests `path` once, and shows the answer. Unlike polling, it never begins with a remembered answer. */
export function Fetched<Answer>({ path, fallback, children }: FetchedProps<Answer>) {
  const answer = useSignal<Answer | undefined>(undefined);
  const error = useSignal<string | undefined>(undefined);
  useEffect(() => {
    const abort = new AbortController();
    get<Answer>(path, abort.signal).then(
      (received) => {
        answer.value = received;
      },
      (thrown) => {
        if (!abort.signal.aborted) error.value = messageOf(thrown);
      },
    );
    return () => abort.abort();
  }, [path, answer, error]);
  if (error.value !== undefined)
    return (
      <>
        <p class="note bad">
          {error.value}
          <AdvisedUpgrade message={error.value} />
        </p>
        {fallback}
      </>
    );
  return <>{answer.value === undefined ? <Skeleton rows={3} /> : children(answer.value)}</>;
}
