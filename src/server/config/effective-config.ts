import {
  type ChangedDefault,
  type FormerDefault,
  isBefore,
  NEWEST_RELEASE,
} from "../../base/settings/compatibility.ts";
import type { Setting } from "../../base/settings/kinds.ts";
import { type Config, settingTable } from "./settings.ts";

interface ChangedSetting {
  readonly name: string;
  readonly setting: Setting<unknown>;
  readonly former: FormerDefault<unknown>;
}

/** Returns the table of the defaults that have changed, in the order of help texts. */
const changedSettings = ({ protocols }: Config): ChangedSetting[] =>
  Object.entries(settingTable(protocols).settings).flatMap(([name, setting]) =>
    setting.former === undefined ? [] : { name, setting, former: setting.former },
  );

export const changedDefaults = (config: Config): ChangedDefault[] =>
  changedSettings(config).map(({ name, setting, former }) => ({
    setting: name,
    changedIn: former.changedIn,
    formerValue: setting.show(former.value),
    newValue: setting.show(setting.default),
    change: former.change,
    isSafer: former.isSafer === true,
    isSet: config.given.includes(name),
  }));

/** The settings of a running broker, whose defaults follow the compatibility of its cluster. */
export class EffectiveConfig {
  /**
   * `follow` changes the sections of this object in place. A part therefore keeps the section of a setting with a
   * former default, and reads the value when it needs it.
   */
  readonly config: Config;
  readonly #following: readonly ChangedSetting[];
  readonly #sections: Readonly<Record<string, Record<string, unknown>>>;
  #release: string = NEWEST_RELEASE;

  constructor(resolved: Config) {
    const isFixed = resolved.compatibility !== "";
    this.#following = changedSettings(resolved).filter(({ name }) => !isFixed && !resolved.given.includes(name));
    const names = this.#following.map(({ name }) => name.split(".")[0] ?? name);
    this.#sections = Object.fromEntries(names.map((name) => [name, { ...Reflect.get(resolved, name) }]));
    this.config = { ...resolved, ...this.#sections };
  }

  /** Applies the defaults of a release, unless this broker has the setting `compatibility`. */
  follow(release: string): void {
    if (release === this.#release) return;
    this.#release = release;
    for (const { name, setting, former } of this.#following) {
      const [section = "", key = ""] = name.split(".");
      const values = this.#sections[section];
      if (values !== undefined) values[key] = isBefore(release, former.changedIn) ? former.value : setting.default;
    }
  }
}
