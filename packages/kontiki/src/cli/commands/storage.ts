import { type Command, Option } from 'commander';
import { InvalidArgumentError } from '../../common/errors.js';
import { NULL_LOGGER } from '../../common/logger.js';
import { escaped } from '../../common/printable.js';
import { allPeers, initialConfiguration } from '../../protocol/configuration.js';
import { RaftGroupId } from '../../protocol/ids.js';
import type { RaftPeer } from '../../protocol/peer.js';
import { parsePeers } from '../../protocol/peer-syntax.js';
import { compareTermIndex, formatTermIndex } from '../../protocol/term-index.js';
import { DEFAULT_GROUP_NAME } from '../../runtime/group-name.js';
import { nodeFileSystem } from '../../runtime/index.js';
import {
  copyStorage,
  inspectStorage,
  recoverGroup,
  type StorageReport,
} from '../../server/offline/index.js';
import { diskAdvice } from '../../storage/disk-advice.js';
import { StorageLockedError } from '../../storage/errors.js';
import { basename, resolve } from '../../storage/paths.js';
import { VERSION_MAX } from '../../typed/messages.js';
import { CliError, lineOf } from '../cli-error.js';
import type { ConsoleIo } from '../console-io.js';
import { groupDirectoryOf } from '../group-directory.js';
import { PEER_FORM } from '../members.js';
import { parsedBy, parseGroupId } from '../options.js';
import { type DumpOptions, runDump } from './storage-dump.js';
import { reportFields } from './storage-json.js';
import { type MoveOptions, runMove } from './storage-move.js';
import { giveToOwner } from './storage-owner.js';
import type { DriverOptions, ImportOptions } from './storage-sqlite.js';

interface CheckOptions {
  readonly json?: boolean;
}

interface BackupOptions {
  readonly online?: boolean;
}

interface RecoverOptions {
  readonly peers: readonly RaftPeer[];
  readonly yes?: boolean;
}

interface RestoreOptions {
  readonly storage: string;
  readonly raftGroup?: RaftGroupId;
  readonly peers?: readonly RaftPeer[];
  readonly yes?: boolean;
}

const PEERS = `${PEER_FORM}, separated by commas`;
const INSPECTION = { fs: nodeFileSystem() };

const parseNewMembers = parsedBy((text) => {
  const peers = parsePeers(text);
  initialConfiguration(peers); // throws when one occurs twice
  return peers;
});

const parseVersion = parsedBy((text) => {
  if (/^[1-9]\d*$/.test(text) && Number(text) <= VERSION_MAX) return Number(text);
  throw new InvalidArgumentError(`a version is a whole number from 1 to ${VERSION_MAX}`);
});

/** `kontiki storage` and its subcommands, for the directories of stopped servers. */
export function addStorageCommand(program: Command, io: ConsoleIo): void {
  const storage = program
    .command('storage')
    .addHelpText(
      'after',
      "\nA group's directory is <storage directory>/<group id>. If the storage directory " +
        'holds only\none group, you can pass the storage directory instead.',
    );
  const add = (usage: string, text: string) => storage.command(usage).description(text);
  add('dump <path>', "print the content of a storage file, or of a group's whole directory")
    .option('--json', 'print one JSON object per line (schema in docs/schemas)')
    .action((path: string, options: DumpOptions) => runDump(path, options, io));
  add('check <dir>', "check a group's directory and show what a start would do (read-only)")
    .option('--json', 'print JSON (schema in docs/schemas)')
    .action((directory: string, options: CheckOptions) => runCheck(directory, options, io));
  add('recover <dir>', 'force new members on a group that has lost its majority')
    .addOption(
      new Option('-r, --peers <list>', `the complete new member list: ${PEERS}`)
        .argParser(parseNewMembers)
        .makeOptionMandatory(),
    )
    .option('--yes', 'apply the change; without it, only show the plan')
    .action((directory: string, options: RecoverOptions) => runRecover(directory, options, io));
  add('move <dir>', 'change member addresses; run it on each member while all are stopped')
    .addOption(
      new Option('-r, --peers <list>', `the members with their new addresses: ${PEERS}`)
        .argParser(parseNewMembers)
        .makeOptionMandatory(),
    )
    .option('--yes', 'apply the change; without it, only show the plan')
    .action((directory: string, options: MoveOptions) => runMove(directory, options, io));
  add('backup <dir> <target>', "copy a group's directory, and verify the copy")
    .option('--online', 'copy it while its server runs')
    .action((directory: string, target: string, options: BackupOptions) =>
      runBackup(directory, target, options, io),
    );
  add('restore <backup>', "restore a backup into a server's storage directory")
    .requiredOption('-s, --storage <dir>', 'storage directory of the server')
    .addOption(
      new Option('-g, --raftGroup <id>', 'group id; default: unchanged').argParser(parseGroupId),
    )
    .addOption(
      new Option('-r, --peers <list>', `the new members (default: unchanged): ${PEERS}`).argParser(
        parseNewMembers,
      ),
    )
    .option('--yes', 'restore a member named in the backup; without it, only show the risks')
    .action((backup: string, options: RestoreOptions) => runRestore(backup, options, io));
  addSqliteCommands(storage, io);
}

function addSqliteCommands(storage: Command, io: ConsoleIo): void {
  const add = (usage: string, text: string) =>
    storage
      .command(usage)
      .description(text)
      .option(
        '--driver <name>',
        'node:sqlite, or the name or path of better-sqlite3',
        'node:sqlite',
      );
  const commands = () => import('./storage-sqlite.js');
  add('import-sqlite <file>', 'make an SQLite file the state of one member of a new group')
    .requiredOption('-s, --storage <dir>', 'storage directory of the server')
    .addOption(
      new Option('-r, --peers <list>', `the members of the new group: ${PEERS}`)
        .argParser(parseNewMembers)
        .makeOptionMandatory(),
    )
    .addOption(
      new Option(
        '-g, --raftGroup <id>',
        'group name or UUID; default: that of `kontiki server`',
      ).argParser(parseGroupId),
    )
    .addOption(
      new Option('--state-version <n>', 'the version of the definition whose tables the file has')
        .argParser(parseVersion)
        .default(1),
    )
    .action(async (file: string, options: ImportOptions) =>
      (await commands()).runImport(file, options, io),
    );
  add('compact <dir>', "give back the unused space of a stopped member's SQLite database").action(
    async (directory: string, options: DriverOptions) =>
      (await commands()).runCompact(directory, options, io),
  );
}

function nowText(): string {
  return new Date().toISOString().replace(/[-:]|\.\d+/g, '');
}

function membersText({ configuration, segments, snapshots }: StorageReport): string {
  if (configuration === undefined) {
    const hasRun = snapshots.length > 0 || segments.some(({ entries }) => entries > 0);
    return hasRun ? 'unknown: no readable file names them' : 'none: the group has never started';
  }
  const { cur, old, index } = configuration;
  const names = cur.voters.map(({ id }) => id).join(', ');
  const listeners = cur.listeners.map(({ id }) => `, ${id} (listener)`).join('');
  return `${names}${listeners} since index ${index}${old === undefined ? '' : ', changing'}`;
}

/** The last term and index in the log or a snapshot, which shows the most up-to-date member. */
function lastEntryText({ segments, snapshots }: StorageReport): string {
  const intact = snapshots.filter(({ digest }) => digest !== 'differs');
  const ends = [...segments.map(({ last }) => last), ...intact.map(({ termIndex }) => termIndex)];
  const last = ends
    .filter((end) => end !== undefined)
    .sort(compareTermIndex)
    .at(-1);
  return formatTermIndex(last);
}

function reportLines(report: StorageReport): string[] {
  const { metadata, segments, snapshots, problems, repairs, canStart } = report;
  return [
    `directory  ${report.rootDirectory}`,
    `term       ${metadata?.term ?? 'unknown'}, vote for ${metadata?.votedFor ?? 'nobody'}`,
    `members    ${membersText(report)}`,
    ...segments.map(({ name, entries, fileBytes }) => {
      return `segment    ${name}: ${entries} entries, ${fileBytes} bytes`;
    }),
    ...snapshots.map(({ name, sizeBytes, digest }) => {
      return `snapshot   ${name}: ${sizeBytes} bytes, MD5 ${digest}`;
    }),
    `last entry ${lastEntryText(report)}`,
    ...problems.map((text) => `PROBLEM    ${text}`),
    ...repairs.map((text) => `at start   ${text}`),
    canStart ? 'A server can start from this.' : 'A server CANNOT start from this.',
  ];
}

async function runCheck(directory: string, options: CheckOptions, io: ConsoleIo): Promise<void> {
  const found = await inspectStorage(groupDirectoryOf(directory), INSPECTION);
  const { otherHistory } = found;
  const report =
    otherHistory === undefined
      ? found
      : { ...found, canStart: false, problems: [...found.problems, otherHistory] };
  if (options.json === true) io.out.write(`${JSON.stringify(reportFields(report))}\n`);
  else for (const line of reportLines(report)) io.out.write(escaped`${line}\n`);
  const { canStart, problems } = report;
  if (!canStart) throw new CliError('a server cannot start from this directory');
  if (problems.length > 0) throw new CliError(`problems found: ${problems.length}`);
}

const RISK = `This is for a group that has permanently lost a majority of its members.

- Writes that only the lost members had stored are lost, even if they were acknowledged.
- Run it on one member only, with only that member in --peers, while all servers are stopped. If
  several survive, choose the one with the latest "last entry" (\`kontiki storage check\`): the
  highest t, then the highest i. Entries that only other members have are lost.
- Never start any other member again with its old directory: it could win an election against
  this one.
- Add the others when the group works again, each with an empty directory and --join.
`;

async function runRecover(
  directory: string,
  options: RecoverOptions,
  io: ConsoleIo,
): Promise<void> {
  const root = groupDirectoryOf(directory);
  if (options.yes !== true) {
    const report = await inspectStorage(root, INSPECTION);
    io.out.write(`${RISK}\nlast entry    ${lastEntryText(report)}\n`);
    io.out.write(escaped`members now   ${membersText(report)}\n`);
    io.out.write(escaped`new members   ${options.peers.map(({ id }) => id).join(', ')}\n`);
    throw new CliError('nothing was changed; pass --yes to proceed');
  }
  const recovered = await recoverGroup(root, options.peers, {
    ...INSPECTION,
    logger: NULL_LOGGER,
    nowText: nowText(),
  });
  await giveToOwner(root);
  const { configuration, copy } = recovered;
  const names = configuration.cur.voters.map(({ id }) => id).join(', ');
  io.out.write(escaped`The members are ${names} from index ${configuration.index} on.\n`);
  if (copy !== undefined) io.out.write(escaped`The old configuration is kept as ${copy}.\n`);
}

async function runBackup(
  directory: string,
  target: string,
  { online = false }: BackupOptions,
  io: ConsoleIo,
): Promise<void> {
  const options = { ...INSPECTION, isOnline: online };
  try {
    const { bytes, report } = await copyStorage(
      groupDirectoryOf(directory),
      resolve(target),
      options,
    );
    io.out.write(`copied and checked ${bytes} bytes\n`);
    if (online) io.out.write(`last entry ${lastEntryText(report)}\n`);
  } catch (cause) {
    const isLocked = cause instanceof StorageLockedError;
    const advice = isLocked ? ', or pass --online' : diskAdvice(cause, resolve(target));
    if (advice === '') throw cause;
    throw new CliError(lineOf(cause) + advice, undefined, { cause });
  }
}

const RESTORE_RISK = `This resets a member to its state at the time of the backup.

- It forgets all later votes and acknowledged entries: if other members of the group
  still run, or are restarted with their current data, the group can lose writes.
- It is safe when all servers of the group are stopped, and every member gets the same backup.
- To replace one member of a working group, add a new one: kontiki member replace.
- To start a separate group next to the old one, give it new member ids: --peers.
`;

async function runRestore(backup: string, options: RestoreOptions, io: ConsoleIo): Promise<void> {
  const { peers, yes } = options;
  const from = resolve(backup);
  const groupId = options.raftGroup ?? groupIdOf(from);
  const target = resolve(options.storage, groupId.uuid);
  const refuse = () => {
    io.out.write(RESTORE_RISK);
    throw new CliError('nothing was restored; pass --yes to proceed');
  };
  if (peers === undefined && yes !== true) refuse();
  const settings = { ...INSPECTION, logger: NULL_LOGGER, nowText: nowText() };
  const { bytes } = await copyStorage(from, target, {
    ...settings,
    isFromBackup: true,
    finish: async (copy, { configuration }) => {
      if (peers === undefined) return;
      const old = configuration === undefined ? [] : allPeers(configuration);
      if (yes !== true && peers.some(({ id }) => old.some((one) => one.id === id))) refuse();
      await recoverGroup(copy, peers, settings);
    },
  });
  io.out.write(escaped`restored ${bytes} bytes as ${target}\n`);
}

/** A group directory is named by its group id, and a backup may have kept that name. */
function groupIdOf(path: string): RaftGroupId {
  const name = basename(path);
  try {
    return RaftGroupId.parse(name);
  } catch (cause) {
    throw new CliError(
      `${name} is not a group id: pass --raftGroup with the "group" or --raftGroup of the ` +
        `servers, which is ${DEFAULT_GROUP_NAME} if they name none`,
      undefined,
      { cause },
    );
  }
}
