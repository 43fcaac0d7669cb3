/** Returns a name as one argument of a command that a person may copy into a shell. */
export const shellWord = (text: string): string =>
  /^[\w.:/@+=,-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
