import { type Command, InvalidArgumentError as InvalidOption, Option } from 'commander';
import type { Logger } from '../../common/logger.js';
import { escaped } from '../../common/printable.js';
import type { MergedSettings } from '../../config/file/merge.js';
import type { RaftProperties } from '../../config/raft-properties.js';
import { createGroup, type RaftGroup } from '../../protocol/group.js';
import type { RaftGroupId } from '../../protocol/ids.js';
import { keepCompiledCode } from '../../runtime/compiled-code.js';
import { createDeferred } from '../../runtime/deferred.js';
import { keepHeapHeadroom } from '../../runtime/heap-headroom.js';
import { fileThreadWarning } from '../../runtime/vfs/file-threads.js';
import { boundYoungGeneration } from '../../runtime/young-generation.js';
import { RaftServer } from '../../server/index.js';
import { listenAtOwnAddresses } from '../../server/own-listeners.js';
import { StorageCorruptedError, StorageLockedError } from '../../storage/errors.js';
import { badArgument, CliError, lineOf } from '../cli-error.js';
import { loadServerConfiguration, locatingErrors } from '../configuration.js';
import type { ConsoleIo } from '../console-io.js';
import { watchNpx } from '../launcher.js';
import { type MachineFactory, machineFactory, pairGroups } from '../machines.js';
import {
  addCommonOptions,
  type CommonOptions,
  collect,
  loggerOf,
  parseGroupId,
  tlsOf,
} from '../options.js';
import { levelOf, reloadOnHangup } from '../reload.js';
import { renewCertificates } from '../renew-certificates.js';
import { onStopSignal } from '../stop-signals.js';

interface ServerCommandOptions extends CommonOptions {
  readonly id: string;
  readonly raftGroup: readonly RaftGroupId[];
  readonly storage: readonly string[];
  readonly stateMachine: readonly string[];
  readonly join?: boolean;
}

const FAILURE_CHECK_MS = 500;

/** `raft.server.storage.dir` is a comma-separated list, so a path cannot contain a comma. */
function storagePath(text: string): string {
  if (text.trim() === '') throw new InvalidOption('It must name a directory.');
  if (!text.includes(',')) return text;
  throw new InvalidOption('It must not contain a comma; pass --storage once for each directory.');
}

/** `kontiki server`: one server process (spec: examples 1). */
export function addServerCommand(program: Command, io: ConsoleIo): void {
  const command = program
    .command('server')
    .requiredOption('-i, --id <name>', 'id of this server in --peers')
    .addOption(
      new Option(
        '-g, --raftGroup <id>',
        'group name or UUID; repeatable, in pairs with --stateMachine',
      )
        .argParser(collect(parseGroupId))
        .default([], "the example's own, or demoRaftGroup123 for a module"),
    )
    .addOption(
      new Option('-s, --storage <dir>', 'storage directory; repeatable for several volumes')
        .argParser(collect(storagePath))
        .makeOptionMandatory(),
    )
    .addOption(
      new Option(
        '-m, --stateMachine <name>',
        'counter, filestore, arithmetic, store, or the path of a module whose default export is ' +
          'a definition, a state machine, its class, or a factory function',
      )
        .argParser(collect((text) => text))
        .makeOptionMandatory(),
    )
    .option(
      '--join',
      'start as a non-member and wait to be added; only its own entry in --peers is used',
    );
  addCommonOptions(command, 'server').action((options: ServerCommandOptions) => {
    // Do this before start-up replays the logs: a grown heap does not shrink under load.
    const release = boundYoungGeneration();
    return runServer(options, io).finally(release);
  });
}

async function makeServer(
  options: ServerCommandOptions,
  properties: RaftProperties,
  logger: Logger,
): Promise<RaftServer> {
  const machines = new Map<string, MachineFactory>();
  const groups: RaftGroup[] = [];
  const quotaBytes = properties.get('kontiki.store.quota') || undefined;
  for (const { groupId, machine } of pairGroups(options.raftGroup, options.stateMachine)) {
    machines.set(groupId.uuid, await machineFactory(machine, groupId, logger, quotaBytes));
    groups.push(createGroup(groupId, options.join === true ? [] : options.peers));
  }
  const tls = tlsOf(options);
  return RaftServer.create({
    id: options.id,
    groups,
    stateMachineRegistry: (groupId) => machines.get(groupId.uuid)?.(),
    properties,
    logger,
    ...(tls === undefined ? {} : { tls: { default: tls } }),
  });
}

async function runServer(options: ServerCommandOptions, io: ConsoleIo): Promise<void> {
  const peer = options.peers.find(({ id }) => id === options.id);
  if (peer === undefined) {
    const names = options.peers.map(({ id }) => id).join(', ');
    throw badArgument(`--id ${options.id} is not one of the peers ${names}`);
  }
  const logger = loggerOf(options, io);
  const load = (previous?: MergedSettings) => {
    const loaded = loadServerConfiguration(options, io, logger, previous);
    // A server normally does this itself, but with --join it has no peer list to do it from.
    listenAtOwnAddresses(loaded.properties, peer);
    return loaded;
  };
  const loaded = load();
  const { properties } = loaded;
  logger.level = levelOf(properties, options.logLevel);
  const shortage = fileThreadWarning();
  if (shortage !== undefined) logger.log('warn', shortage);
  const server = await locatingErrors(loaded, () => makeServer(options, properties, logger));
  const stopped = untilStopped(server, logger);
  const ignoreHangups = reloadOnHangup(server, logger, options.logLevel, loaded, load);
  const keepCertificates = renewCertificates(server, options, logger);
  const releases: (() => void)[] = [];
  try {
    await locatingErrors(loaded, () => server.start()).catch((error: unknown) => {
      if (!stopped.isAsked()) throw withAdvice(error);
    });
    if (server.isStarted) {
      releases.push(keepHeapHeadroom());
      keepCompiledCode();
      io.out.write(readyLine(server));
    }
    await stopped.promise;
    await server.handOver();
  } finally {
    await server.close();
    for (const release of releases) release();
    ignoreHangups();
    keepCertificates();
    stopped.forget();
  }
}

function readyLine({ id, address: { host, port }, groupIds }: RaftServer): string {
  const groups = groupIds.map(({ uuid }) => uuid).join(',');
  const address = host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
  return escaped`ready ${id} ${address} ${groups}\n`;
}

/** Adds the operator's next step to a storage error that prevented the start. */
function withAdvice(error: unknown): unknown {
  const advice =
    error instanceof StorageLockedError
      ? 'another server is using this directory: stop it, or use a different --storage'
      : error instanceof StorageCorruptedError
        ? '`kontiki storage check` shows what is intact; a new member can replace this one'
        : undefined;
  if (advice === undefined) return error;
  return new CliError(`${lineOf(error)}; ${advice}`, undefined, { cause: error });
}

interface Stop {
  readonly promise: Promise<void>;
  isAsked(): boolean;
  forget(): void;
}

/**
 * Resolves on a stop signal or the end of `npx`, and rejects when all groups have failed. A server
 * that is still starting is closed immediately.
 */
function untilStopped(server: RaftServer, logger: Logger): Stop {
  const { promise, resolve, reject } = createDeferred();
  let isStopping = false;
  const stop = () => {
    isStopping = true;
    if (!server.isStarted) void server.close();
    resolve();
  };
  const stopListening = onStopSignal(stop);
  const stopWatching = watchNpx(() => {
    logger.log('warn', `${server.id}: stopping, because the npx that started it has ended`);
    stop();
  });
  // This timer also keeps the process alive after the server has closed itself.
  const check = setInterval(() => {
    if (server.isClosed && !isStopping) {
      reject(new CliError('the server closed itself; see its log output'));
      return;
    }
    const failures = server.groupIds
      .map((id) => server.findDivision(id))
      .filter((division) => division?.hasLeft === false)
      .map((division) => division?.failure);
    const first = failures[0];
    if (first === undefined || failures.includes(undefined)) return;
    reject(new CliError(`all groups failed: ${first.message}`, undefined, { cause: first }));
  }, FAILURE_CHECK_MS);
  const forget = () => {
    clearInterval(check);
    stopListening();
    stopWatching();
  };
  return { promise, isAsked: () => isStopping, forget };
}
