export const Logo = () => (
  <svg class="logo" viewBox="0 0 32 32" width="24" height="24" aria-hidden="true">
    <path d="M4 11 16 5l12 6-12 6zM4 17l12 6 12-6" />
    <path class="faint" d="m4 23 12 6 12-6" />
  </svg>
);
