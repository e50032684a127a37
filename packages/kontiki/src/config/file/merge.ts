import { ConfigurationError } from '../errors.js';
import { type PropertiesContext, RaftProperties, warningOf } from '../raft-properties.js';
import { definitionOf, isKeyName } from '../registry.js';
import {
  hasOwnPrefix,
  isAccessKey,
  refuseIgnoredProtection,
  warnOfForeignKey,
} from './key-checks.js';
import { excerpt, locationText, refusal, type Setting, type Warnings } from './setting.js';
import { adviceOn, checkSwallowedSetting, checkValue } from './value-checks.js';

export interface MergeOptions extends PropertiesContext {
  /** Keys that begin with one of these are the application's: they cause no warning. */
  readonly applicationPrefixes?: readonly string[];
}

export interface MergedSettings {
  readonly properties: RaftProperties;
  /** The setting in force for each key. */
  readonly settings: ReadonlyMap<string, Setting>;
}

/** The last setting of each key, or the first that is final. */
function lastOfEach(all: readonly Setting[], warnings: Warnings): Map<string, Setting> {
  const settings = new Map<string, Setting>();
  for (const setting of all) {
    const earlier = settings.get(setting.key);
    if (earlier?.isFinal !== true) settings.set(setting.key, setting);
    if (earlier === undefined || earlier.value.trim() === setting.value.trim()) continue;
    const key = excerpt(setting.key);
    const first = locationText(earlier);
    if (earlier.isFinal) {
      // Whoever types an option expects it to hold, so the command does not go on without it.
      const text = `${key} is final at ${first} and cannot be changed here; remove one of the two`;
      warnings.addOrRefuse(setting.line === undefined, setting, text);
    } else if (earlier.file === setting.file) {
      const where =
        earlier.line === undefined ? '' : `, on lines ${earlier.line} and ${setting.line}`;
      warnings.add(setting, `${key} is set twice${where}; the last value wins`);
    } else if (isAccessKey(key) || (setting.line === undefined && setting.file !== '-D')) {
      // Otherwise overriding is what a later file and -D are for.
      warnings.add(earlier, `${key} is overridden by ${locationText(setting)}`);
    }
  }
  return settings;
}

/** The names that values refer to as `${name}`. */
function referencedNames(settings: Iterable<Setting>): Set<string> {
  const names = new Set<string>();
  for (const { value } of settings) {
    for (const [, name = ''] of value.matchAll(/\$\{([^}$ ]+)\}/g)) names.add(name);
  }
  return names;
}

/** The error with the file and line of its key, if a file set that key; else as it is. */
export function withLocation(error: unknown, settings: ReadonlyMap<string, Setting>): unknown {
  if (!(error instanceof ConfigurationError)) return error;
  // A message about a combination names several keys, of which the first may have its default.
  const named = [error.key, ...(error.message.match(/[\w.-]*\w/g) ?? [])];
  const setting = named.map((key) => settings.get(key)).find((one) => one?.line !== undefined);
  if (setting === undefined) return error;
  const advice = adviceOn(setting.value.replace(/\$\{[^}]*\}/g, ''));
  const reason = error.message.replaceAll(setting.value.trim(), excerpt(setting.value.trim()));
  return refusal(setting, advice === undefined ? reason : `${reason}; ${advice}`, error);
}

function checkKnownKey(setting: Setting, properties: RaftProperties, warnings: Warnings): void {
  const { key } = setting;
  const expanded = properties.getExpanded(key) ?? '';
  checkValue(setting, expanded, warnings);
  const warning = warningOf(excerpt(key), excerpt(expanded.trim()));
  if (warning !== undefined)
    warnings.add(setting.line === undefined ? undefined : setting, warning);
  const preferred = isKeyName(key) ? definitionOf(key).aliasOf : undefined;
  if (preferred !== undefined && properties.getRaw(preferred) !== undefined) {
    warnings.add(setting, `${key} is ignored, because its other name ${preferred} is set`);
  }
}

/**
 * One configuration from settings in ascending precedence. Each setting either takes effect as it
 * was meant, or is warned of, or is refused with ConfigurationFileError (ConfigurationError for an
 * invalid value that no file gave).
 */
export function mergeSettings(
  all: readonly Setting[],
  options: MergeOptions,
  warnings: Warnings,
): MergedSettings {
  const settings = lastOfEach(all, warnings);
  const referenced = referencedNames(settings.values());
  const properties = new RaftProperties(options);
  for (const { key, value } of settings.values()) properties.setRaw(key, value);
  // Also those that lost to a later one: two lines that begin with the same word share a key.
  for (const setting of all) checkSwallowedSetting(setting, warnings);
  try {
    for (const setting of settings.values()) {
      const { key } = setting;
      const isApplicationKey = options.applicationPrefixes?.some((one) => key.startsWith(one));
      const isOwn = isKeyName(key) || hasOwnPrefix(key);
      if (!isOwn && (isApplicationKey === true || referenced.has(key))) continue;
      refuseIgnoredProtection(setting);
      if (isOwn) checkKnownKey(setting, properties, warnings);
      else warnOfForeignKey(setting, warnings);
    }
    properties.validate();
    // All of them are in `warnings`, with their lines: a server must not repeat them.
    properties.takeWarnings();
  } catch (error) {
    throw withLocation(error, settings);
  }
  return { properties, settings };
}
