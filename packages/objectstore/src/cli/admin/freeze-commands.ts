import type { Command } from 'commander';
import { type ClientFlags, clientCommand, withStore } from '../client-command.js';
import { printJson, printLine } from '../output.js';

const SWITCH = [
  {
    name: 'freeze',
    help: 'stop lifecycle rules and the freeing of space, during an incident',
    done:
      'Deletion and expiry are frozen. Keys can still be deleted, and their bytes are kept. ' +
      'So are the backups from before.',
  },
  {
    name: 'unfreeze',
    help: 'apply lifecycle rules and free space again',
    done: 'Deletion and expiry go on.',
  },
] as const;

export function addFreezeCommands(program: Command): void {
  for (const { name, help, done } of SWITCH) {
    clientCommand(program, name, help).action((flags: ClientFlags) =>
      withStore(flags, async ({ admin }) => {
        await admin[name]();
        if (flags.json) printJson<'freeze, unfreeze'>({ isFrozen: name === 'freeze' });
        else printLine(done);
      }),
    );
  }
}
