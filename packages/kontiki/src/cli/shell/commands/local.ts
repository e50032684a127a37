import { readFile, writeFile } from 'node:fs/promises';
import { escaped } from '../../../common/printable.js';
import { createConfigurationEntry, parseStoredEntry } from '../../../proto/wire/index.js';
import { createConfiguration } from '../../../protocol/configuration.js';
import { createPeer, type RaftPeer } from '../../../protocol/peer.js';
import { CONFIGURATION_FILE } from '../../../storage/meta/raft-meta-conf.js';
import { join } from '../../../storage/paths.js';
import { CliError } from '../../cli-error.js';
import { type LocalCommand, type ParentCommand, ShellResult } from '../shell-command.js';
import { idOfAddress, listOf } from '../shell-peers.js';
import { configurationEntryText } from '../text-format.js';

const FORM = '<[P0_ID|]P0_HOST:P0_PORT,[P1_ID|]P1_HOST:P1_PORT,[P2_ID|]P2_HOST:P2_PORT>';
const UNIQUE_ID = 'Please make sure the ID of peer have no duplicated value.';
const NEW_FILE = `new-${CONFIGURATION_FILE}`;

/** Parses `[id|]host:port,...`, or returns why it is invalid (spec: shell 3.10). */
function peersOrProblem(text: string): RaftPeer[] | string {
  const peers: RaftPeer[] = [];
  const givenIds = new Set<string>();
  for (const part of listOf(text)) {
    const fields = part.split('|');
    if (fields.length > 2) {
      return (
        escaped`Failed to parse peer's ID and address for: ${part}, ` +
        escaped`from option: -peers ${text}. \n` +
        `Please make sure to provide list of peers in format ${FORM}`
      );
    }
    const address = fields.at(-1) ?? '';
    if (peers.some((peer) => peer.address === address)) {
      return (
        escaped`Found duplicated address: ${address}. ` +
        'Please make sure the address of peer have no duplicated value.'
      );
    }
    const autoId = idOfAddress(address);
    const id = fields.length === 2 ? (fields[0] ?? '') : autoId;
    if (fields.length === 2 && givenIds.has(id)) {
      return escaped`Found duplicated ID: ${id}. ${UNIQUE_ID}`;
    }
    if (fields.length === 2) givenIds.add(id);
    peers.push(createPeer({ id, address }));
  }
  return peers;
}

async function indexIn(path: string): Promise<number> {
  const bytes = await readFile(path).catch((error: NodeJS.ErrnoException) => {
    throw new CliError(error.code === 'ENOENT' ? path : error.message, undefined, {
      cause: error,
    });
  });
  return parseStoredEntry(bytes).index;
}

const RAFT_META_CONF: LocalCommand = {
  name: 'raftMetaConf',
  isLocal: true,
  usage: `raftMetaConf -peers ${FORM} -path <PARENT_PATH_OF_RAFT_META_CONF>`,
  description: 'Generate a new raft-meta.conf file based on original raft-meta.conf and new peers.',
  options: [
    { name: 'peers', description: 'the new members', required: true },
    { name: 'path', description: 'the folder of raft-meta.conf', required: true },
  ],
  async run(io, args) {
    const peersText = args.require('peers');
    const path = args.require('path');
    if (peersText === '' || path === '') {
      io.out.write("peers or path can't be empty.");
      return ShellResult.FAILURE;
    }
    const peers = peersOrProblem(peersText);
    if (typeof peers === 'string') {
      io.out.write(peers);
      return ShellResult.FAILURE;
    }
    const index = await indexIn(join(path, CONFIGURATION_FILE));
    io.out.write(`Index in the original file is: ${index}\n`);
    const sides = { voters: peers, listeners: [] };
    const configuration = createConfiguration(sides, undefined, index + 1);
    const { stored } = createConfigurationEntry(undefined, configuration);
    await writeFile(join(path, NEW_FILE), stored);
    io.out.write('Generate new LogEntryProto info is:\n');
    io.out.write(configurationEntryText(configuration));
    return ShellResult.OK;
  },
};

export const LOCAL: ParentCommand = {
  name: 'local',
  description:
    'Command for local operation, which no need to connect to ratis server; ' +
    'see the sub-commands for the details.',
  commands: [RAFT_META_CONF],
};
