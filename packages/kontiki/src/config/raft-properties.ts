import { InvalidArgumentError, messageOf } from '../common/errors.js';
import { type Logger, type LogLevel, NULL_LOGGER } from '../common/logger.js';
import { ConfigurationError } from './errors.js';
import { expandVariables, type Lookups, NO_LOOKUPS } from './expansion.js';
import { PARAMETER_KEYS } from './keys/parameter-keys.js';
import { UNUSED_KEYS } from './keys/unused-keys.js';
import {
  definitionOf,
  isKeyName,
  type KeyName,
  type KeyValue,
  nearestKey,
  type RaftOptions,
} from './registry.js';
import { TimeDuration } from './time-duration.js';
import type { TimeUnit } from './time-unit.js';

/** Where a value came from. */
export type ValueSource = 'default' | 'set' | 'fallback';

/** A value together with its source, and for a fallback the key that gave it. */
export interface SourcedValue<T> {
  readonly value: T;
  readonly source: ValueSource;
  readonly fallbackKey?: string;
}

/** A key that is set and that nobody reads. */
export interface UnknownKey {
  readonly key: string;
  /** The known key that was perhaps meant. */
  readonly nearest: string | undefined;
}

export interface PropertiesContext {
  readonly lookups?: Lookups;
  readonly logger?: Logger;
}

const OWN_PREFIX = /^(raft|kontiki)\./;
const BOOLEAN = /^(true|t|false|f)$/i;
const CLIENT_KEY = /^raft\.(client|netty\.client|netty\.dataStream\.client)\./;

/** Ratis takes the default for it without a word, so that `yes` can mean false. */
function noBooleanWarning(name: KeyName, text: string): string | undefined {
  const { type, defaultText } = definitionOf(name);
  if (type !== 'boolean' || text === '' || BOOLEAN.test(text)) return undefined;
  return `${name} = ${text} is neither true nor false: it counts as ${defaultText}, the default`;
}

/** Why a key and its expanded, trimmed text will not do what they seem to; else undefined. */
export function warningOf(name: string, text: string): string | undefined {
  if (Object.hasOwn(PARAMETER_KEYS, name)) {
    return `${name} is an object that programs give; its text has no effect`;
  }
  const reason = UNUSED_KEYS.get(name);
  if (reason !== undefined) return `${name} has no effect: ${reason.replace(/\.$/, '')}`;
  if (isKeyName(name)) return noBooleanWarning(name, text);
  if (!OWN_PREFIX.test(name)) return undefined;
  const nearest = nearestKey(name);
  return `unknown key ${name}${nearest === undefined ? '' : `; did you mean ${nearest}?`}`;
}

/**
 * The configuration of a server or client: raw text by key name, read as typed values. A copy does
 * not follow later changes of its original.
 */
export class RaftProperties {
  readonly #entries = new Map<string, string>();
  readonly #lookups: Lookups;
  readonly #logger: Logger;
  readonly #logged = new Map<string, string>();
  /** Keys that were warned of; shared with copies. */
  #warned = new Set<string>();

  constructor(context: PropertiesContext = {}) {
    this.#lookups = context.lookups ?? NO_LOOKUPS;
    this.#logger = context.logger ?? NULL_LOGGER;
  }

  /** From options by key. Throws ConfigurationError at the first value that is not acceptable. */
  static from(options: RaftOptions, context: PropertiesContext = {}): RaftProperties {
    return new RaftProperties(context).#withOptions(options);
  }

  /**
   * `options` on a copy of `properties`, for callers that take both; the properties themselves when
   * there are no options. Throws ConfigurationError like `from`.
   */
  static ofBoth(
    properties: RaftProperties | undefined,
    options: RaftOptions | undefined,
    context: PropertiesContext = {},
  ): RaftProperties {
    if (properties === undefined) return RaftProperties.from(options ?? {}, context);
    return options === undefined ? properties : properties.copy().#withOptions(options);
  }

  /** From raw text by key, such as a file's. Throws ConfigurationError like `from`. */
  static fromEntries(
    entries: Iterable<readonly [string, string]>,
    context: PropertiesContext = {},
  ): RaftProperties {
    const properties = new RaftProperties(context);
    for (const [key, value] of entries) properties.setRaw(key, value);
    properties.validate();
    return properties;
  }

  /** The text of a key, without expansion; undefined when it is not set. */
  getRaw(name: string): string | undefined {
    return this.#entries.get(name.trim());
  }

  /** The text of a key with its variables expanded, not trimmed. */
  getExpanded(name: string): string | undefined {
    const raw = this.getRaw(name);
    if (raw === undefined) return undefined;
    try {
      return expandVariables(raw, (key) => this.getRaw(key), this.#lookups);
    } catch (cause) {
      throw new ConfigurationError(name, `${name} = ${raw}: ${messageOf(cause)}`, { cause });
    }
  }

  /** Stores text as it is, under any name. */
  setRaw(name: string, text: string): this {
    if (typeof name !== 'string') throw new InvalidArgumentError('name == null');
    if (typeof text !== 'string') throw new InvalidArgumentError(`value == null for ${name}`);
    this.#entries.set(name.trim(), text);
    this.#log('debug', `set ${name.trim()} = ${text}`);
    return this;
  }

  /** Stores a value. Throws ConfigurationError when it is not acceptable. */
  set<K extends KeyName>(key: K, value: KeyValue<K>): this {
    return this.setRaw(key, definitionOf(key).format(value, key));
  }

  /** Stores text unless the key has a value. */
  setIfUnset(name: string, text: string): this {
    return this.getExpanded(name) === undefined ? this.setRaw(name, text) : this;
  }

  unset(name: string): this {
    this.#entries.delete(name.trim());
    return this;
  }

  clear(): void {
    this.#entries.clear();
  }

  get size(): number {
    return this.#entries.size;
  }

  /** All names with their raw text. */
  rawEntries(): IterableIterator<[string, string]> {
    return this.#entries.entries();
  }

  copy(): RaftProperties {
    const copy = new RaftProperties({ lookups: this.#lookups, logger: this.#logger });
    for (const [name, text] of this.#entries) copy.#entries.set(name, text);
    copy.#warned = this.#warned;
    return copy;
  }

  /** The value of a key. Throws ConfigurationError when what is set is not acceptable. */
  get<K extends KeyName>(key: K): KeyValue<K> {
    return this.getWithSource(key).value;
  }

  /** The value of a key and where it came from. Throws like `get`. */
  getWithSource<K extends KeyName>(key: K): SourcedValue<KeyValue<K>> {
    const definition = definitionOf(key);
    const { aliasOf } = definition;
    if (aliasOf !== undefined && isKeyName(aliasOf)) {
      return this.getWithSource(aliasOf) as SourcedValue<KeyValue<K>>;
    }
    const name =
      definition.alias !== undefined && this.getRaw(key) === undefined ? definition.alias : key;
    const text = this.#textOf(name);
    const set = text === undefined ? undefined : definition.parse(text, name);
    if (set !== undefined && !definition.isUnset(set)) {
      this.#logOnce(name, `${text} (custom)`);
      return { value: set, source: 'set' };
    }
    return this.#unsetValue(key);
  }

  /** Reads every known key that is set. Throws ConfigurationError at the first bad value. */
  validate(): void {
    for (const name of this.#entries.keys()) {
      if (isKeyName(name)) definitionOf(name).parse(this.#textOf(name) ?? '', name);
    }
  }

  /** Names under `raft.` and `kontiki.` that are set and that nothing reads. */
  unknownKeys(): UnknownKey[] {
    return [...this.#entries.keys()]
      .filter((name) => OWN_PREFIX.test(name) && !isKeyName(name))
      .map((key) => ({ key, nearest: nearestKey(key) }));
  }

  /**
   * What an operator should hear of, in sentences without a full stop: keys that are set and
   * unknown, known and without effect, or no boolean where one is meant. Each key once, however
   * many servers and clients share the configuration or have a copy of it.
   */
  takeWarnings(): string[] {
    const warnings: string[] = [];
    for (const name of this.#entries.keys()) {
      const text = this.getExpanded(name)?.trim() ?? '';
      const warning = this.#warned.has(name) ? undefined : warningOf(name, text);
      if (warning === undefined) continue;
      this.#warned.add(name);
      warnings.push(warning);
    }
    return warnings;
  }

  #withOptions(options: RaftOptions): this {
    for (const [key, value] of Object.entries(options)) {
      if (value === undefined) continue;
      if (typeof value === 'string' || !isKeyName(key)) this.setRaw(key, String(value));
      else this.set(key, value);
    }
    this.validate();
    return this;
  }

  /** A duration without a unit has that of the key that stands in for it, if there is one. */
  #textOf(name: string): string | undefined {
    const text = this.getExpanded(name)?.trim();
    if (text === undefined || !isKeyName(name) || !/^[\d_]+$/.test(text)) return text;
    const { fallback, type } = definitionOf(name);
    if (type !== 'duration' || fallback === undefined || !isKeyName(fallback.key)) return text;
    return text + this.#unitOf(fallback.key);
  }

  /** In which unit a duration is written. Throws like `get`. */
  #unitOf(key: KeyName): TimeUnit {
    const { defaultText = '' } = definitionOf(key);
    this.get(key); // tells by its name what is no duration
    const { unit } = TimeDuration.parse(defaultText, 'ms');
    return TimeDuration.parse(this.#textOf(key) ?? defaultText, unit).unit;
  }

  #unsetValue<K extends KeyName>(key: K): SourcedValue<KeyValue<K>> {
    const { fallback, defaultText, parse } = definitionOf(key);
    if (fallback !== undefined && isKeyName(fallback.key)) {
      const other = this.get(fallback.key);
      const value = typeof other === 'number' ? other * fallback.factor : other;
      this.#logOnce(key, `${value} (fallback to ${fallback.key})`);
      return { value: value as KeyValue<K>, source: 'fallback', fallbackKey: fallback.key };
    }
    this.#logOnce(key, `${defaultText ?? 'none'} (default)`);
    // Only optional keys have neither a fallback nor a default: their value type has undefined.
    const value = defaultText === undefined ? undefined : parse(defaultText, key);
    return { value: value as KeyValue<K>, source: 'default' };
  }

  #logOnce(key: string, shown: string): void {
    const level = CLIENT_KEY.test(key) ? 'debug' : 'info';
    if (!this.#logger.isEnabled(level) || this.#logged.get(key) === shown) return;
    this.#logged.set(key, shown);
    this.#logger.log(level, `${key} = ${shown}`);
  }

  #log(level: LogLevel, message: string): void {
    if (this.#logger.isEnabled(level)) this.#logger.log(level, message);
  }
}
