/** The arguments with which a command in advice names a topic or a queue group. */
import { quotedWord, shellWord } from "../text/shell-word.ts";
import type { Displayed, DisplayName } from "./display-name.ts";

/** Such a name would be read as an option, would end the command in a sentence, or cannot be typed. */
const UNFIT = /^-|^help$|[`\p{C}\p{Zl}\p{Zp}\ufffd]/u;

/** Always has `--vhost`, because an ordinary topic or group can have the same name. */
function scopedWords(display: DisplayName | undefined, quote = shellWord): string | undefined {
  if (!display?.vhost || UNFIT.test(display.name) || UNFIT.test(display.vhost)) return undefined;
  return `${quote(display.name)} --vhost ${shellWord(display.vhost)}`;
}

/**
 * `orders`, or `'new orders' --vhost shop`. For `consume`, and `topic describe`, `topic trim` and `topic update`.
 *
 * The name is always in quotes.
 */
export const topicWords = ({ topic, display }: Displayed): string =>
  display?.name === topic ? topic : (scopedWords(display, quotedWord) ?? topic);

/** `mailer --topic emails`, or `'new orders' --vhost shop`. */
export const queueWords = ({ topic, group, display }: Displayed & { readonly group: string }): string =>
  scopedWords(display) ?? `${group} --topic ${topic}`;
