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

/** A value with its source and, for a fallback, the setting that supplied it. */
export interface SourcedValue<T> {
  readonly value: T;
  readonly source: ValueSource;
  readonly fallbackKey?: string;
}

/** A name that is set but is not a known setting. */
export interface UnknownKey {
  readonly key: string;
  /** The most similar known setting, as a suggestion. */
  readonly nearest: string | undefined;
}

export interface PropertiesContext {
  readonly lookups?: Lookups;
  readonly logger?: Logger;
}

const OWN_PREFIX = /^(raft|kontiki)\./;
const BOOLEAN = /^(true|t|false|f)$/i;
/** Writing the default of one of these into a configuration changes what it does. */
export const FOLLOWS_LOAD: ReadonlySet<string> = new Set([
  'raft.grpc.client.worker-group.size',
  'raft.grpc.server.worker-group.size',
  'raft.grpc.server.log.appender.connections',
  'raft.grpc.flow.control.window',
  'raft.netty.dataStream.client.worker-group.size',
  'raft.netty.dataStream.server.worker-group.size',
]);
const CLIENT_KEY = /^raft\.(client|netty\.client|netty\.dataStream\.client)\./;

/** Ratis silently uses the default for an invalid boolean, so `yes` can mean false. */
function noBooleanWarning(name: KeyName, text: string): string | undefined {
  const { type, defaultText } = definitionOf(name);
  if (type !== 'boolean' || text === '' || BOOLEAN.test(text)) return undefined;
  return `${name} = ${text} is neither true nor false: it counts as ${defaultText}, the default`;
}

/** A warning if a setting and its expanded, trimmed value will not have the apparent effect. */
export function warningOf(name: string, text: string): string | undefined {
  if (Object.hasOwn(PARAMETER_KEYS, name)) {
    return `${name} is an object that programs pass; its text has no effect`;
  }
  const reason = UNUSED_KEYS.get(name);
  if (reason !== undefined) return `${name} has no effect: ${reason.replace(/\.$/, '')}`;
  if (isKeyName(name)) return noBooleanWarning(name, text);
  if (!OWN_PREFIX.test(name)) return undefined;
  const nearest = nearestKey(name);
  return `unknown key ${name}${nearest === undefined ? '' : `; did you mean ${nearest}?`}`;
}

/**
 * The configuration of a server or client: raw text by setting name, read as typed values. A copy
 * is independent of its original.
 */
export class RaftProperties {
  readonly #entries = new Map<string, string>();
  readonly #lookups: Lookups;
  readonly #logger: Logger;
  readonly #logged = new Map<string, string>();
  /** Settings already warned about; shared with copies. */
  #warned = new Set<string>();

  constructor(context: PropertiesContext = {}) {
    this.#lookups = context.lookups ?? NO_LOOKUPS;
    this.#logger = context.logger ?? NULL_LOGGER;
    if (typeof this.#logger.isEnabled !== 'function') {
      const what = 'option "logger" needs the methods isEnabled and log';
      throw new InvalidArgumentError(`${what}. Use createConsoleLogger() for the console`);
    }
  }

  /** Creates properties from options. Throws ConfigurationError at the first invalid value. */
  static from(options: RaftOptions, context: PropertiesContext = {}): RaftProperties {
    return new RaftProperties(context).#withOptions(options);
  }

  /**
   * Applies `options` to a copy of `properties`, for callers that accept both. Without options,
   * returns `properties` itself. Throws ConfigurationError like `from`.
   */
  static ofBoth(
    properties: RaftProperties | undefined,
    options: RaftOptions | undefined,
    context: PropertiesContext = {},
  ): RaftProperties {
    if (properties === undefined) return RaftProperties.from(options ?? {}, context);
    return options === undefined ? properties : properties.copy().#withOptions(options);
  }

  /** Creates properties from raw text, such as a file's. Throws ConfigurationError like `from`. */
  static fromEntries(
    entries: Iterable<readonly [string, string]>,
    context: PropertiesContext = {},
  ): RaftProperties {
    const properties = new RaftProperties(context);
    for (const [key, value] of entries) properties.setRaw(key, value);
    properties.validate();
    return properties;
  }

  /** The raw text of a setting, without expansion; undefined when it is not set. */
  getRaw(name: string): string | undefined {
    return this.#entries.get(name.trim());
  }

  /** The text of a setting with its variables expanded, not trimmed. */
  getExpanded(name: string): string | undefined {
    const raw = this.getRaw(name);
    if (raw === undefined) return undefined;
    try {
      return expandVariables(raw, (key) => this.getRaw(key), this.#lookups);
    } catch (cause) {
      throw new ConfigurationError(name, `${name} = ${raw}: ${messageOf(cause)}`, { cause });
    }
  }

  /** Stores text under any name, without validation. */
  setRaw(name: string, text: string): this {
    if (typeof name !== 'string') throw new InvalidArgumentError('name == null');
    if (typeof text !== 'string') throw new InvalidArgumentError(`value == null for ${name}`);
    this.#entries.set(name.trim(), text);
    this.#log('debug', `set ${name.trim()} = ${text}`);
    return this;
  }

  /** Stores a value. Throws ConfigurationError when it is invalid. */
  set<K extends KeyName>(key: K, value: KeyValue<K>): this {
    return this.setRaw(key, definitionOf(key).format(value, key));
  }

  /** Stores text unless the setting already has a value. */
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

  /** The value of a setting. Throws ConfigurationError when the stored text is invalid. */
  get<K extends KeyName>(key: K): KeyValue<K> {
    return this.getWithSource(key).value;
  }

  /** The value of a setting and its source. Throws like `get`. */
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

  /**
   * Parses every known setting that is set. Throws ConfigurationError at the first invalid value.
   */
  validate(): void {
    for (const name of this.#entries.keys()) {
      if (isKeyName(name)) definitionOf(name).parse(this.#textOf(name) ?? '', name);
    }
  }

  /** Names under `raft.` and `kontiki.` that are set but unknown. */
  unknownKeys(): UnknownKey[] {
    return [...this.#entries.keys()]
      .filter((name) => OWN_PREFIX.test(name) && !isKeyName(name))
      .map((key) => ({ key, nearest: nearestKey(key) }));
  }

  /**
   * Returns warnings, without a final period, about settings that are unknown, have no effect, or
   * have an invalid boolean value. Each setting is reported once, however many servers and clients
   * share the configuration or a copy of it.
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

  /** A duration without a unit takes the unit of its fallback setting, if it has one. */
  #textOf(name: string): string | undefined {
    const text = this.getExpanded(name)?.trim();
    if (text === undefined || !isKeyName(name) || !/^[\d_]+$/.test(text)) return text;
    const { fallback, type } = definitionOf(name);
    if (type !== 'duration' || fallback === undefined || !isKeyName(fallback.key)) return text;
    return text + this.#unitOf(fallback.key);
  }

  /** The unit in which a duration setting is written. Throws like `get`. */
  #unitOf(key: KeyName): TimeUnit {
    const { defaultText = '' } = definitionOf(key);
    this.get(key); // Throws an error naming the setting if the value is invalid.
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
    const shown = FOLLOWS_LOAD.has(key) ? 'not set, follows the load' : (defaultText ?? 'none');
    this.#logOnce(key, `${shown} (default)`);
    // Only optional settings lack both fallback and default, and their type includes undefined.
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
