/** A text that a client has chosen. */
export const Text = ({ children }: { readonly children: string | undefined }) => (
  <bdi class="client-text">{children}</bdi>
);
