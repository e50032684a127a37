import { readFileSync } from 'node:fs';
import { type Command, Option } from 'commander';
import { KontikiError } from '../../common/errors.js';
import { escaped, printable } from '../../common/printable.js';
import {
  IllegalArgumentException,
  RaftIOException,
  RaftRetryFailureException,
  StateMachineException,
} from '../../protocol/exceptions.js';
import { type StoreChange, StoreClient, type StoreItem } from '../../recipes/index.js';
import { CliError, CommandEnded } from '../cli-error.js';
import {
  addClientOptions,
  type ClientOptions,
  type InactivityTimeout,
  withClient,
} from '../client.js';
import { type ConsoleIo, writeVerbatim } from '../console-io.js';
import { DEMO_GROUP_ID } from '../machines.js';
import { integerFrom } from '../options.js';

interface OutputOptions extends ClientOptions {
  readonly json?: boolean;
}

interface PutOptions extends OutputOptions {
  readonly ifRevision?: number;
}

interface WatchOptions extends OutputOptions {
  readonly prefix?: boolean;
  readonly after?: number;
  readonly count?: number;
}

/** The errors that a request can get from a state machine other than the store. */
const STATE_MACHINE_ERRORS = [
  IllegalArgumentException,
  RaftIOException,
  RaftRetryFailureException,
  StateMachineException,
];

/** A watch gets a reply at least this often, even if nothing has changed. */
const WATCH_SECONDS = 3;

/** The options, with a timeout that is long enough for watches. */
export function withWatchTimeout<T extends ClientOptions>(options: T): T {
  return { ...options, timeout: Math.max(options.timeout, WATCH_SECONDS) };
}

const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** The value as text; undefined if it is not valid UTF-8. */
function textIn({ value }: StoreItem): string | undefined {
  try {
    return decoder.decode(value);
  } catch {
    return undefined;
  }
}

/** The value as text if it is UTF-8, otherwise as base64. */
function valueFields(item: StoreItem): { readonly value: string } | { readonly base64: string } {
  const value = textIn(item);
  return value === undefined ? { base64: Buffer.from(item.value).toString('base64') } : { value };
}

function describe(item: StoreItem): object {
  const { key, revision, createdRevision, version, leaseId } = item;
  return { key, ...valueFields(item), revision, createdRevision, version, leaseId };
}

/** One line of JSON output, in version 1 of the schema. */
function line(fields: object): string {
  return `${JSON.stringify({ schema: 'kontiki.kv/1', ...fields })}\n`;
}

/** `kontiki kv get|put|delete|list|watch`: the client of the recipes' key-value store. */
export function addKvCommand(program: Command, io: ConsoleIo): void {
  const kv = program.command('kv');
  const add = (usage: string, text: string) =>
    addClientOptions(
      kv
        .command(usage)
        .description(text)
        .option('--json', 'print one JSON object per line (schema in docs/schemas)'),
      DEMO_GROUP_ID,
      'the default group of servers',
    );
  add(
    'get <key>',
    'print a value, binary data unchanged; exits with 1 if the key does not exist',
  ).action((key: string, options: OutputOptions) => runGet(key, options, io));
  add('put <key> <value>', 'store a value; - reads it from standard input')
    .addOption(
      new Option(
        '--if-revision <number>',
        'only if the item has this revision; 0: only if it does not exist',
      ).argParser(integerFrom(0)),
    )
    .action((key: string, value: string, options: PutOptions) => runPut(key, value, options, io));
  add('delete <key>', 'delete an item; exits with 1 if it does not exist').action(
    (key: string, options: OutputOptions) => runDelete(key, options, io),
  );
  add('list [prefix]', 'print keys and values in key order; control characters are escaped').action(
    (prefix: string | undefined, options: OutputOptions) => runList(prefix ?? '', options, io),
  );
  add('watch <key>', 'print changes as they happen, until interrupted')
    .option('--prefix', 'watch all keys with this prefix')
    .addOption(
      new Option('--after <revision>', 'start after this revision').argParser(integerFrom(0)),
    )
    .addOption(
      new Option('--count <number>', 'exit after this many changes').argParser(integerFrom(1)),
    )
    .action((key: string, options: WatchOptions) => runWatch(key, options, io));
}

/** Calls `work` with a store client. Every reply restarts the timeout. */
export function withStore<T>(
  options: ClientOptions,
  io: ConsoleIo,
  work: (store: StoreClient, inactivity: InactivityTimeout) => Promise<T>,
): Promise<T> {
  return withClient(options, io, async (client, alive, inactivity) => {
    const { requestTimeoutMs } = inactivity;
    const store = new StoreClient(client, { onAnswer: alive, requestTimeoutMs });
    try {
      return await work(store, inactivity);
    } catch (error) {
      throw await explained(error, store, options);
    }
  });
}

/** Replaces the error with a clearer one if the group's state machine is not the store. */
export async function explained(
  error: unknown,
  store: StoreClient,
  { raftGroup }: ClientOptions,
): Promise<unknown> {
  if (error instanceof CommandEnded) return error;
  const isFromStateMachine = STATE_MACHINE_ERRORS.some((one) => error instanceof one);
  // An error that is not a KontikiError comes from decoding a reply.
  if (!isFromStateMachine && error instanceof KontikiError) return error;
  try {
    await store.list('', { limit: 1 });
    return error;
  } catch (cause) {
    const text =
      `the state machine of group ${raftGroup.uuid} is not the key-value store; ` +
      'start the servers with --stateMachine store';
    return new CliError(text, undefined, { cause });
  }
}

async function runGet(key: string, options: OutputOptions, io: ConsoleIo): Promise<void> {
  const item = await withStore(options, io, (store) => store.get(key));
  if (item === undefined) throw new CliError(`no such key: ${key}`);
  if (options.json === true) {
    io.out.write(line(describe(item)));
    return;
  }
  // Binary values are written unchanged, without a newline.
  const text = textIn(item);
  if (text === undefined) io.out.write(item.value);
  else writeVerbatim(io.out, `${text}\n`);
}

async function runPut(
  key: string,
  text: string,
  options: PutOptions,
  io: ConsoleIo,
): Promise<void> {
  const { ifRevision } = options;
  const value = text === '-' ? readFileSync(0) : text;
  const item = await withStore(options, io, (store) =>
    ifRevision === undefined ? store.put(key, value) : store.compareAndSet(key, ifRevision, value),
  );
  if (item === undefined) throw new CliError(`${key} does not have revision ${ifRevision}`);
  io.out.write(options.json === true ? line(describe(item)) : `${item.revision}\n`);
}

async function runDelete(key: string, options: OutputOptions, io: ConsoleIo): Promise<void> {
  const wasThere = await withStore(options, io, (store) => store.delete(key));
  if (!wasThere) throw new CliError(`no such key: ${key}`);
  if (options.json === true) io.out.write(line({ key }));
}

async function runList(prefix: string, options: OutputOptions, io: ConsoleIo): Promise<void> {
  await withStore(options, io, async (store) => {
    for await (const item of store.entries(prefix)) {
      io.out.write(
        options.json === true ? line(describe(item)) : escaped`${item.key}\t${item.text()}\n`,
      );
    }
  });
}

function changeLine({ kind, key, revision, item }: StoreChange, asJson: boolean): string {
  if (asJson) return line({ kind, ...(item === undefined ? { key, revision } : describe(item)) });
  const fields = [String(revision), kind, key, ...(item === undefined ? [] : [item.text()])];
  return `${fields.map(printable).join('\t')}\n`;
}

async function runWatch(key: string, options: WatchOptions, io: ConsoleIo): Promise<void> {
  const { prefix = false, after, json = false } = options;
  let left = options.count ?? Number.POSITIVE_INFINITY;
  await withStore(withWatchTimeout(options), io, async (store) => {
    const watch = { prefix, ...(after === undefined ? {} : { after }) };
    for await (const change of store.watch(key, watch)) {
      io.out.write(changeLine(change, json));
      left -= 1;
      if (left <= 0) return;
    }
  });
}
