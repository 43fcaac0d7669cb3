/** How the page shows that the user lacks a permission. */
import type { ComponentChildren } from "preact";
import type { Permission } from "../../../base/access/access.ts";
import { lacks, offersChanges, reasonOf } from "../shell/rights.ts";
import { toast } from "./toast.tsx";

interface ButtonProps {
  readonly needs: Permission;
  readonly children: ComponentChildren;
}

/** A button that begins a change. A read-only console has none. */
export function ActionButton({
  needs,
  isPrimary = false,
  onClick,
  children,
}: ButtonProps & { readonly isPrimary?: boolean; readonly onClick: () => void }) {
  if (!offersChanges()) return null;
  if (lacks(needs)) return <ForbiddenButton needs={needs}>{children}</ForbiddenButton>;
  return (
    <button type="button" class={isPrimary ? "primary" : ""} onClick={onClick}>
      {children}
    </button>
  );
}

/**
 * Unlike a button with `disabled`, it takes the focus and clicks, so that keyboards and touch screens get the reason
 * too.
 */
export const ForbiddenButton = ({ needs, children }: ButtonProps) => (
  <button type="button" aria-disabled="true" title={reasonOf(needs)} onClick={() => toast(reasonOf(needs))}>
    {children}
  </button>
);

/** Takes the place of a view or a section. */
export const NotPermitted = ({ permission }: { readonly permission: Permission }) => (
  <p class="empty">{reasonOf(permission)} An administrator can add a rule that allows it.</p>
);
