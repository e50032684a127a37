import type { Command } from 'commander';
import type { ClusterAdmin } from '../client/admin.js';
import { counted } from '../model/text.js';
import { integer } from './arguments.js';
import { type ClientFlags, clientCommand, withStore } from './client-command.js';
import { addEmptyCommand, addPauseCommands, addScrubCommand } from './maintenance-commands.js';
import { printJson, printLine } from './output.js';

const NODE_COMMANDS = [
  {
    name: 'decommission',
    help: "move a node's data to the others",
    method: 'decommissionNode',
    done: 'is being emptied; when `status` shows it as decommissioned, run `node remove`',
  },
  {
    name: 'recommission',
    help: 'put a decommissioned node back into service',
    method: 'recommissionNode',
    done: 'is in service',
  },
  {
    name: 'remove',
    help: 'take a decommissioned or lost node out of the cluster',
    method: 'removeNode',
    done: 'is removed; stop it if it still runs',
  },
] as const satisfies readonly { method: keyof ClusterAdmin; [more: string]: string }[];

export function addAdminCommands(program: Command): void {
  const nodes = program.command('node').description('take nodes out of service');
  for (const { name, help, method, done } of NODE_COMMANDS) {
    clientCommand(nodes, name, help)
      .argument('<node>', 'its address, or the start of its id')
      .action((node: string, flags: ClientFlags) =>
        withStore(flags, async ({ admin }) => {
          await admin[method](node);
          if (flags.json) printJson({ node });
          else printLine(`${node} ${done}`);
        }),
      );
  }
  addPauseCommands(nodes);
  addScrubCommand(program);
  const disks = program.command('disk').description('empty disks, and give up those that are lost');
  addEmptyCommand(disks);
  clientCommand(disks, 'write-off', 'stop waiting for a disk that is permanently lost')
    .argument('<node>', 'its address, or the start of its id')
    .argument('<path>', 'the path of the disk, as `status` shows it')
    .action((node: string, path: string, flags: ClientFlags) =>
      withStore(flags, async ({ admin }) => {
        const containers = await admin.writeOffDisk(node, path);
        if (flags.json) printJson({ node, path, containers });
        else
          printLine(`${node} no longer waits for ${counted(containers, 'container')} of ${path}`);
      }),
    );
  clientCommand(
    program,
    'accept-clock',
    "confirm a single node's clock after it has jumped",
  ).action((flags: ClientFlags) =>
    withStore(flags, async ({ admin }) => {
      await admin.acceptClock();
      if (flags.json) printJson({ isAccepted: true });
      else printLine('the clock is trusted, and lifecycle rules and deletion go on');
    }),
  );
  clientCommand(program, 'replicas', 'set the number of replicas of all data')
    .argument('<count>', '1, 2 or 3', integer(1, 3))
    .action((replicas: number, flags: ClientFlags) =>
      withStore(flags, async ({ admin }) => {
        await admin.setReplicas(replicas);
        if (flags.json) printJson({ replicas });
        else
          printLine(`the replica count is ${replicas}; \`status\` shows the progress of copying`);
      }),
    );
}
