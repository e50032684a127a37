/** The file store in an embedded server, without Node flags. It exits at the end of its input. */
import { join } from 'node:path';
import { createConsoleLogger, RaftServer } from 'kontiki';
import { FileStoreStateMachine } from 'kontiki/examples';
import { parseCommandLine, textOf } from '../compare/command-line.js';
import { emit, settingsOf } from '../compare/kontiki-setup.js';
import { groupOf, slotsOf } from './setup.js';

const setup = parseCommandLine(process.argv[2] ?? '');
const id = textOf(setup, 'ids');
const storage = join(textOf(setup, 'directory'), id);
const server = RaftServer.create({
  id,
  group: groupOf(setup),
  stateMachine: new FileStoreStateMachine({ directory: join(storage, 'files') }),
  options: { ...settingsOf(setup), 'raft.server.storage.dir': join(storage, 'raft') },
  logger: createConsoleLogger({ level: 'warn' }),
  tls: slotsOf(setup),
});
await server.start();
emit('ready');
process.stdin.once('end', () => process.exit(0)).resume();
