/** Kinds of configuration values. */
export type KeyType =
  | 'duration'
  | 'size'
  | 'int'
  | 'long'
  | 'double'
  | 'boolean'
  | 'enumeration'
  | 'text'
  | 'path'
  | 'paths'
  | 'list'
  | 'retryPolicy';

/** The setting whose value, times `factor`, is used when another one is not set. */
export interface Fallback {
  readonly key: string;
  readonly factor: number;
}

/** The definition of one setting. `T` is the type of its value in programs. */
export interface KeyDefinition<T> {
  readonly type: KeyType;
  /** The default as text; undefined when the setting has none. */
  readonly defaultText: string | undefined;
  /** The Ratis default, where Kontiki's deliberately differs. */
  readonly ratisDefaultText?: string;
  /** The valid values, in human-readable form. */
  readonly range: string;
  /** What the setting does, in one or two sentences. */
  readonly meaning: string;
  /** The part of the system that reads the setting. */
  readonly component: string;
  readonly fallback?: Fallback;
  /** Another name for the setting, read when this one is not set. */
  readonly alias?: string;
  /** Set on an alias: the preferred name. */
  readonly aliasOf?: string;

  /**
   * Parses expanded, trimmed text. Throws ConfigurationError naming the setting, value and range.
   */
  parse(text: string, key: string): T;
  /** Formats a value for storing. Throws ConfigurationError when a setter must reject it. */
  format(value: T, key: string): string;
  /** True when the value means "not set" and the fallback applies. */
  isUnset(value: T): boolean;
}

/** A table of definitions by key name. */
export type KeyTable = Readonly<Record<string, KeyDefinition<unknown>>>;

/** The program type of a definition's values. */
export type DefinedValue<D> = D extends KeyDefinition<infer T> ? T : never;

/** Assigns one component to all settings of a table. */
export function defineKeys<const T extends KeyTable>(component: string, table: T): T {
  const entries = Object.entries(table).map(([key, definition]) => [
    key,
    { ...definition, component },
  ]);
  return Object.fromEntries(entries) as T;
}
