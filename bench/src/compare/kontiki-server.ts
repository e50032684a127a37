/**
 * A Kontiki server as users embed it. Unlike `kontiki server`, it changes no V8 flag and keeps
 * Node's default thread pool. It exits when its standard input is closed.
 */
import { createConsoleLogger, RaftServer } from 'kontiki';
import ValuesMachine from '../machines/values.js';
import { numberOf, parseCommandLine, textOf } from './command-line.js';
import { emit, groupsOf, settingsOf, tlsOf } from './kontiki-setup.js';

const setup = parseCommandLine(process.argv[2] ?? '');
const valueFiles = setup.arguments.has('borrowsData')
  ? {
      borrowsData: textOf(setup, 'borrowsData') === 'true',
      rotatedFiles: numberOf(setup, 'rotatedFiles'),
      verifiesOnThreads: textOf(setup, 'verifiesOnThreads') === 'true',
    }
  : undefined;
const server = RaftServer.create({
  id: textOf(setup, 'id'),
  groups: groupsOf(setup),
  stateMachineRegistry: () => new ValuesMachine(valueFiles),
  options: { ...settingsOf(setup), 'raft.server.storage.dir': textOf(setup, 'storage') },
  logger: createConsoleLogger({ level: 'warn' }),
  tls: { default: tlsOf(setup) },
});
await server.start();
emit('ready');
process.stdin.once('end', () => process.exit(0)).resume();
