import { InvalidArgumentError } from '../common/errors.js';
import {
  type OptionTypesOf,
  requireOptions,
  suggestionFor,
  typeText,
} from '../common/option-checks.js';
import { printable } from '../common/printable.js';
import { type Codec, jsonCodec } from './codec.js';
import { StateVersionError } from './errors.js';
import { NAME_BYTES_MAX, VERSION_MAX } from './messages.js';
import type { CommandContext, ErrorClasses, StandardSchema, StateMachineSpec } from './types.js';

/** A command or a query. */
export interface Handler {
  readonly kind: 'command' | 'query';
  readonly run: (state: unknown, input: unknown, context?: CommandContext) => unknown;
  readonly schema: StandardSchema | undefined;
  /** Set for a query that returns a promise, and reads a database from outside the event loop. */
  readonly isSlow?: boolean;
}

/** A checked definition, without its types. */
export interface Program {
  readonly version: number;
  /** The SQLite driver; undefined for a state in memory. */
  readonly driver: string | undefined;
  /** Returns a state in memory, or fills the database that it is given. */
  readonly initial: (database?: unknown) => unknown;
  readonly handlers: ReadonlyMap<string, Handler>;
  readonly errors: ErrorClasses;
  readonly codec: Codec;
  readonly previous: Program | undefined;
  readonly migrate: ((state: unknown) => unknown) | undefined;
  /** If set, the migration waits until all members have the same. */
  readonly migrationHash?: string;
}

type Members = Readonly<Record<string, unknown>>;
export type AnySpec = StateMachineSpec<unknown, Members, Members, Members, unknown>;

/** Where a definition keeps its program. The symbol is shared with other copies of the package. */
export const PROGRAM = Symbol.for('kontiki.program');

export const SPEC: OptionTypesOf<AnySpec> = {
  initial: 'function',
  commands: 'object',
  queries: 'object',
  schemas: 'object',
  errors: 'object',
  version: 'number',
  previous: 'object',
  migrate: 'function',
  codec: 'object',
};

/** The client's own members, and `then`, which would make it look like a promise. */
const RESERVED = ['close', 'raft', 'then', '__proto__'];

export function isDefinition(value: unknown): boolean {
  return typeof value === 'object' && value !== null && PROGRAM in value;
}

/** Throws InvalidArgumentError unless `definition` came from `defineStateMachine`. */
export function programOf(definition: unknown, what: string): Program {
  if (isDefinition(definition)) return (definition as { [PROGRAM]: Program })[PROGRAM];
  throw new InvalidArgumentError(
    `${what} must be the result of defineStateMachine, not ${typeText(definition)}`,
  );
}

type Refuse = (problem: string) => never;

function handlersOf(
  { commands, queries = {}, schemas = {} }: AnySpec,
  refuse: Refuse,
): Map<string, Handler> {
  const handlers = new Map<string, Handler>();
  const add = (kind: Handler['kind'], members: Members) => {
    for (const [name, run] of Object.entries(members)) {
      const what = `the ${kind} "${name}"`;
      if (typeof run !== 'function') refuse(`${what} must be a function, not ${typeText(run)}`);
      if (/Async|Generator/.test(run.constructor.name)) refuse(`${what} must be synchronous`);
      if (RESERVED.includes(name)) refuse(`${what} needs another name: clients reserve this one`);
      if (handlers.has(name)) refuse(`${what} has the name of a command`);
      if (name === '' || Buffer.byteLength(name) > NAME_BYTES_MAX) {
        refuse(`the name of ${what} must have 1 to ${NAME_BYTES_MAX} bytes`);
      }
      const schema = Object.hasOwn(schemas, name) ? (schemas[name] as StandardSchema) : undefined;
      handlers.set(name, { kind, run: run.bind(members), schema });
    }
  };
  add('command', commands);
  add('query', queries);
  for (const [name, schema] of Object.entries(schemas)) {
    if (!handlers.has(name)) {
      const suggestion = suggestionFor(name, [...handlers.keys()]);
      refuse(`the schema "${name}" belongs to no command or query; ${suggestion}`);
    }
    if (typeof (schema as StandardSchema | undefined)?.['~standard']?.validate !== 'function') {
      refuse(`the schema "${name}" does not implement Standard Schema`);
    }
  }
  return handlers;
}

/** Throws InvalidArgumentError. */
export function compile(source: AnySpec, driver?: string): Program {
  const caller = driver === undefined ? 'defineStateMachine' : 'defineSqliteMachine';
  const refuse: Refuse = (problem) => {
    throw new InvalidArgumentError(`${caller}: ${printable(problem)}`);
  };
  requireOptions(caller, source, SPEC);
  if (source?.initial === undefined)
    refuse('"initial" is missing: a function that creates the state');
  if (source.commands === undefined) refuse('"commands" is missing');
  const { initial, version = 1, migrate, errors = {}, codec = jsonCodec } = source;
  if (!Number.isInteger(version) || version < 1 || version > VERSION_MAX) {
    refuse(`"version" must be a whole number from 1 to ${VERSION_MAX}, not ${version}`);
  }
  const previous = source.previous && programOf(source.previous, `${caller}: "previous"`);
  if (previous !== undefined && (previous.driver === undefined) !== (driver === undefined)) {
    refuse(
      `"previous" must come from ${caller} too: a state cannot move between memory and SQLite`,
    );
  }
  if (previous !== undefined && previous.version !== version - 1) {
    refuse(`"previous" has version ${previous.version}, so "version" must be one higher`);
  }
  if (migrate !== undefined && previous === undefined) {
    refuse('"migrate" needs "previous": the old definition, which replays the commands in the log');
  }
  if (typeof codec.encode !== 'function' || typeof codec.decode !== 'function') {
    refuse('"codec" needs the methods encode and decode');
  }
  if (previous !== undefined && previous.codec !== codec) {
    refuse('"codec" must be that of "previous": it reads what that version has stored');
  }
  for (const [name, type] of Object.entries(errors)) {
    if (!(type?.prototype instanceof Error)) refuse(`errors.${name} must be a subclass of Error`);
  }
  return {
    version,
    driver,
    initial,
    handlers: handlersOf(source, refuse),
    errors,
    codec,
    previous,
    migrate,
  };
}

/** The program of a version. Throws StateVersionError if `newest` does not lead back to it. */
export function programAt(newest: Program, version: number): Program {
  for (let one: Program | undefined = newest; one !== undefined; one = one.previous) {
    if (one.version === version) return one;
  }
  const advice =
    version > newest.version
      ? 'upgrade it'
      : `keep version ${version} in its definition as "previous"`;
  throw new StateVersionError(
    `version ${version} of the state machine is needed, but this server has version ` +
      `${newest.version}: ${advice}`,
  );
}

/** The programs after version `from`, up to `to`. Throws StateVersionError as `programAt`. */
export function migrations(newest: Program, from: number, to: number): Program[] {
  programAt(newest, from);
  return Array.from({ length: to - from }, (_, i) => programAt(newest, from + 1 + i));
}
