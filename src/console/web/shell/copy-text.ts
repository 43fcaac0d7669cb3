/**
 * Copies text. Browsers offer their clipboard only to pages from this machine or with TLS, and can refuse it. Others
 * copy from a field.
 */
export async function copyText(text: string): Promise<void> {
  try {
    await navigator.clipboard.writeText(text);
  } catch {
    copyFromField(text);
  }
}

function copyFromField(text: string): void {
  const field = document.createElement("textarea");
  field.value = text;
  // Nothing outside a modal dialog can be selected.
  (document.querySelector("dialog[open]") ?? document.body).append(field);
  field.select();
  document.execCommand("copy");
  field.remove();
}
