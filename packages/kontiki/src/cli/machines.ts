import { existsSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import { messageOf } from '../common/errors.js';
import type { Logger } from '../common/logger.js';
import { ArithmeticStateMachine } from '../examples/arithmetic/index.js';
import { COUNTER_GROUP_ID, CounterStateMachine } from '../examples/counter/index.js';
import { FileStoreStateMachine } from '../examples/filestore/index.js';
import { RaftGroupId } from '../protocol/ids.js';
import { StoreStateMachine } from '../recipes/index.js';
import { DEFAULT_GROUP_NAME } from '../runtime/group-name.js';
import type { StateMachine } from '../statemachine/types.js';
import { resolve } from '../storage/paths.js';
import { isDefinition } from '../typed/program.js';
import type { StateMachineDefinition } from '../typed/types.js';
import { badArgument, CliError } from './cli-error.js';

/**
 * The group id of the arithmetic and file store examples and of custom state machines (spec:
 * examples 1).
 */
export const DEMO_GROUP_ID = RaftGroupId.parse(DEFAULT_GROUP_NAME);

/** The state machines that ship with the command. */
const BUILT_IN = ['counter', 'filestore', 'arithmetic', 'store'] as const;

/**
 * Creates a new state machine on each call, since a group that is removed and added again must
 * start without its old state.
 */
export type MachineFactory = () => StateMachine;

const METHODS = ['initialize', 'applyTransaction', 'query', 'takeSnapshot'] as const;

function isStateMachine(value: unknown): value is StateMachine {
  if (typeof value !== 'object' || value === null) return false;
  return METHODS.every((name) => typeof (value as Record<string, unknown>)[name] === 'function');
}

function isClass(value: (...args: never[]) => unknown): boolean {
  const prototype: unknown = value.prototype;
  if (typeof prototype !== 'object' || prototype === null) return false;
  return METHODS.some((name) => name in prototype);
}

/** Gets a state machine from a default export: a definition, class, factory or instance. */
function fromExport(exported: unknown, groupId: RaftGroupId, logger: Logger): unknown {
  if (isDefinition(exported)) return (exported as StateMachineDefinition).create({ logger });
  if (typeof exported !== 'function') return exported;
  if (isClass(exported as () => unknown)) return new (exported as new () => unknown)();
  return (exported as (groupId: RaftGroupId) => unknown)(groupId);
}

async function importModule(path: string): Promise<unknown> {
  if (!existsSync(path)) {
    const known = /^\w+$/.test(path) ? `, nor one of ${BUILT_IN.join(', ')}` : '';
    throw badArgument(`cannot load --stateMachine ${path}: no such file${known}`);
  }
  try {
    const module: unknown = await import(pathToFileURL(resolve(path)).href);
    return (module as { default?: unknown }).default;
  } catch (error) {
    const isUncompiled =
      (error as NodeJS.ErrnoException | null)?.code === 'ERR_UNKNOWN_FILE_EXTENSION';
    const location = isUncompiled ? '; compile it to JavaScript first' : locationOf(error, path);
    const text = `cannot load --stateMachine ${path}: ${messageOf(error)}${location}`;
    throw new CliError(text, undefined, { cause: error });
  }
}

/** Where in the user's code a module failed. Node omits the location of syntax errors. */
function locationOf(error: unknown, path: string): string {
  const own = new URL('..', import.meta.url).href;
  const places = error instanceof Error ? (error.stack?.match(/file:\/\/[^\s)]+:\d+/g) ?? []) : [];
  const place = places.find((one) => !one.startsWith(own));
  if (place !== undefined) return ` (${place.replace('file://', '')})`;
  return error instanceof SyntaxError ? `; \`node --check ${path}\` shows where` : '';
}

async function ofModule(
  path: string,
  groupId: RaftGroupId,
  logger: Logger,
): Promise<MachineFactory> {
  const exported = await importModule(path);
  // Create the first instance now, so that a bad export fails before anything starts.
  const first = await fromExport(exported, groupId, logger);
  if (!isStateMachine(first)) {
    const missing = METHODS.filter((name) => typeof Object(first)[name] !== 'function');
    throw badArgument(
      `the default export of --stateMachine ${path} is not a state machine, ` +
        'nor a class or function that creates one' +
        (missing.length < METHODS.length ? `: implement ${missing.join(' and ')}` : ''),
    );
  }
  let isTaken = false;
  return () => {
    const machine = isTaken ? fromExport(exported, groupId, logger) : first;
    isTaken = true;
    if (isStateMachine(machine)) return machine;
    throw badArgument(
      `--stateMachine ${path} cannot create another instance synchronously: restart to add ` +
        `${groupId} again`,
    );
  };
}

/** The factory for `counter`, `filestore`, `arithmetic`, `store`, or a module's path. */
export async function machineFactory(
  name: string,
  groupId: RaftGroupId,
  logger: Logger,
  quotaBytes?: number,
): Promise<MachineFactory> {
  if (name === 'arithmetic') return () => new ArithmeticStateMachine({ logger });
  if (name === 'counter') return () => new CounterStateMachine({ logger });
  if (name === 'filestore') return () => new FileStoreStateMachine({ logger });
  if (name === 'store') return () => new StoreStateMachine({ logger, quotaBytes });
  return ofModule(name, groupId, logger);
}

/** The group id of a state machine when none is given. */
export function defaultGroupId(name: string): RaftGroupId {
  return name === 'counter' ? COUNTER_GROUP_ID : DEMO_GROUP_ID;
}

/** Pairs groups with state machines in the given order. Throws CliError if they do not pair up. */
export function pairGroups(
  groupIds: readonly RaftGroupId[],
  machines: readonly string[],
): { readonly groupId: RaftGroupId; readonly machine: string }[] {
  if (groupIds.length === 0 && machines.length === 1) {
    return machines.map((machine) => ({ groupId: defaultGroupId(machine), machine }));
  }
  if (groupIds.length !== machines.length) {
    throw badArgument(
      '--raftGroup and --stateMachine must be given in pairs, ' +
        `but there are ${groupIds.length} and ${machines.length}`,
    );
  }
  const seen = new Set<string>();
  for (const { uuid } of groupIds) {
    if (seen.has(uuid)) throw badArgument(`--raftGroup ${uuid} is given twice`);
    seen.add(uuid);
  }
  return machines.map((machine, i) => ({ groupId: groupIds[i] ?? DEMO_GROUP_ID, machine }));
}
