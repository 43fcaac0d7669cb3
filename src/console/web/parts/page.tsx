import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";

let isFirst = true;

/**
 * The frame of a view: its title and its actions. The title gets the focus, so that a screen reader announces the new
 * page.
 */
export function Page({
  title,
  above,
  actions,
  children,
}: {
  readonly title: string;
  /** A link to the page above. */
  readonly above?: { readonly href: string; readonly text: string };
  readonly actions?: ComponentChildren;
  readonly children: ComponentChildren;
}) {
  const heading = useRef<HTMLHeadingElement>(null);
  // An ordinary effect runs after the next paint. Until then, the focus would be nowhere, and keys would go to the
  // body.
  useLayoutEffect(() => {
    document.title = `${title} · Quire`;
    if (!isFirst) heading.current?.focus({ preventScroll: true });
    isFirst = false;
  }, [title]);
  return (
    <>
      <header class="page-head">
        <div class="title">
          {above !== undefined && (
            <a class="above" href={above.href}>
              {above.text}
            </a>
          )}
          <h1 ref={heading} tabIndex={-1}>
            {title}
          </h1>
        </div>
        {actions !== undefined && <div class="actions">{actions}</div>}
      </header>
      {children}
    </>
  );
}
