import { resolve } from 'node:path';
import { type Command, Option } from 'commander';
import { NULL_LOGGER } from '../../common/logger.js';
import { escaped } from '../../common/printable.js';
import { allPeers, initialConfiguration } from '../../protocol/configuration.js';
import { RaftGroupId } from '../../protocol/ids.js';
import type { RaftPeer } from '../../protocol/peer.js';
import { parsePeers } from '../../protocol/peer-syntax.js';
import { compareTermIndex, formatTermIndex } from '../../protocol/term-index.js';
import { nodeFileSystem } from '../../runtime/index.js';
import {
  copyStorage,
  inspectStorage,
  recoverGroup,
  type StorageReport,
} from '../../server/offline/index.js';
import { CliError } from '../cli-error.js';
import type { ConsoleIo } from '../console-io.js';
import { groupDirectoryOf } from '../group-directory.js';
import { PEER_FORM } from '../members.js';
import { parsedBy, parseGroupId } from '../options.js';
import { type DumpOptions, runDump } from './storage-dump.js';
import { reportFields } from './storage-json.js';
import { type MoveOptions, runMove } from './storage-move.js';
import { giveToOwner } from './storage-owner.js';

interface CheckOptions {
  readonly json?: boolean;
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

/** `kontiki storage` and its subcommands, for the directories of stopped servers. */
export function addStorageCommand(program: Command, io: ConsoleIo): void {
  const storage = program
    .command('storage')
    .addHelpText(
      'after',
      "\nA group's directory is named by its id, in the storage directory of its server. That " +
        'one may be\ngiven instead when it has one group.',
    );
  const add = (usage: string, text: string) => storage.command(usage).description(text);
  add('dump <path>', "print what a file of a group holds, or all in the group's directory")
    .option('--json', 'one JSON object a line, in the form of docs/schemas')
    .action((path: string, options: DumpOptions) => runDump(path, options, io));
  add('check <dir>', "check a group's directory, and say what a start would do; changes nothing")
    .option('--json', 'print JSON, in the form of docs/schemas')
    .action((directory: string, options: CheckOptions) => runCheck(directory, options, io));
  add('recover <dir>', 'give a group that lost its majority new members')
    .addOption(
      new Option('-r, --peers <list>', `all members from now on: ${PEERS}`)
        .argParser(parseNewMembers)
        .makeOptionMandatory(),
    )
    .option('--yes', 'do it; without, it says what would be done')
    .action((directory: string, options: RecoverOptions) => runRecover(directory, options, io));
  add('move <dir>', 'give members new addresses; run it for each member while all are stopped')
    .addOption(
      new Option('-r, --peers <list>', `the members with their new addresses: ${PEERS}`)
        .argParser(parseNewMembers)
        .makeOptionMandatory(),
    )
    .option('--yes', 'do it; without, it says what would be done')
    .action((directory: string, options: MoveOptions) => runMove(directory, options, io));
  add('backup <dir> <target>', "copy a group's directory, and check the copy").action(
    (directory: string, target: string) => runBackup(directory, target, io),
  );
  add('restore <backup>', "put a backup into a server's storage directory")
    .requiredOption('-s, --storage <dir>', 'storage directory of the server')
    .addOption(
      new Option('-g, --raftGroup <id>', 'id of the group; default: as before').argParser(
        parseGroupId,
      ),
    )
    .addOption(
      new Option(
        '-r, --peers <list>',
        `its members from now on; default: as before: ${PEERS}`,
      ).argParser(parseNewMembers),
    )
    .option('--yes', 'bring back a member that the backup names; without, it says what that risks')
    .action((backup: string, options: RestoreOptions) => runRestore(backup, options, io));
}

function nowText(): string {
  return new Date().toISOString().replace(/[-:]|\.\d+/g, '');
}

function membersText({ configuration }: StorageReport): string {
  if (configuration === undefined) return 'none: the group has never started';
  const { cur, old, index } = configuration;
  const names = cur.voters.map(({ id }) => id).join(', ');
  const listeners = cur.listeners.map(({ id }) => `, ${id} (listener)`).join('');
  return `${names}${listeners} since index ${index}${old === undefined ? '' : ', in change'}`;
}

/** What decides which of several members has the most: an entry of its log, or its snapshot. */
function lastEntryText({ segments, snapshots }: StorageReport): string {
  const whole = snapshots.filter(({ digest }) => digest !== 'differs');
  const ends = [...segments.map(({ last }) => last), ...whole.map(({ termIndex }) => termIndex)];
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
    canStart ? 'A server starts with this.' : 'A server does NOT start with this.',
  ];
}

async function runCheck(directory: string, options: CheckOptions, io: ConsoleIo): Promise<void> {
  const report = await inspectStorage(groupDirectoryOf(directory), INSPECTION);
  if (options.json === true) io.out.write(`${JSON.stringify(reportFields(report))}\n`);
  else for (const line of reportLines(report)) io.out.write(escaped`${line}\n`);
  const { canStart, problems } = report;
  if (!canStart) throw new CliError('a server does not start with this directory');
  if (problems.length > 0) throw new CliError(`problems found: ${problems.length}`);
}

const RISK = `This is for a group that has lost the majority of its members for ever.

- What the lost members had acknowledged, and the members that are left have not, is gone.
- Run it on one member only, with that one alone in --peers, while all servers are stopped. Of
  several that are left, take the one with the latest "last entry" (\`kontiki storage check\`): the
  highest t, and of equal ones the highest i. What only another one has is gone.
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
    io.out.write(escaped`members then  ${options.peers.map(({ id }) => id).join(', ')}\n`);
    throw new CliError('nothing was changed; --yes does it');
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

async function runBackup(directory: string, target: string, io: ConsoleIo): Promise<void> {
  const { bytes } = await copyStorage(groupDirectoryOf(directory), resolve(target), INSPECTION);
  io.out.write(`copied and checked ${bytes} bytes\n`);
}

const RESTORE_RISK = `This brings a member back as it was when the backup was made.

- It has forgotten its votes since then, and what it has acknowledged: if other members of the group
  still run, or are started with what they have, the group can lose writes.
- It is safe when all servers of the group are stopped, and every member gets the same backup.
- To replace one member of a group that works, add a new one: kontiki sh peer add.
- To start a group beside the old one, give it members with new names: --peers.
`;

async function runRestore(backup: string, options: RestoreOptions, io: ConsoleIo): Promise<void> {
  const { peers, yes } = options;
  const from = resolve(backup);
  const groupId = options.raftGroup ?? groupIdOf(from);
  const target = resolve(options.storage, groupId.uuid);
  const refuse = () => {
    io.out.write(RESTORE_RISK);
    throw new CliError('nothing was restored; --yes does it');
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

/** Directories of groups have their id as name, and so have backups under the same name. */
function groupIdOf(path: string): RaftGroupId {
  const name = path.slice(path.lastIndexOf('/') + 1);
  try {
    return RaftGroupId.parse(name);
  } catch (cause) {
    throw new CliError(`${name} does not name the group: give --raftGroup`, undefined, { cause });
  }
}
