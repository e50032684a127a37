import type { Command } from 'commander';
import type { ClusterAdmin } from '../../client/admin/admin.js';
import { shortfallOf } from '../../client/admin/redundancy.js';
import { counted } from '../../model/text.js';
import { type ClientFlags, clientCommand, withStore } from '../client-command.js';
import { printJson, printLine } from '../output.js';
import { addEmptyCommand, addPauseCommands, addScrubCommand } from './maintenance-commands.js';
import { addRedundancyCommands } from './redundancy-commands.js';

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
] as const satisfies readonly { method: keyof ClusterAdmin; [more: string]: string }[];

export function addAdminCommands(program: Command): void {
  const nodes = program.command('node').description('take nodes out of service');
  for (const { name, help, method, done } of NODE_COMMANDS) {
    clientCommand(nodes, name, help)
      .argument('<node>', 'its address, or the start of its id')
      .action((node: string, flags: ClientFlags) =>
        withStore(flags, async ({ admin }) => {
          await admin[method](node);
          if (flags.json) printJson<'node decommission, node recommission, node remove'>({ node });
          else printLine(`${node} ${done}`);
        }),
      );
  }
  addRemoveCommand(nodes);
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
        if (flags.json) printJson<'disk write-off'>({ node, path, containers });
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
      if (flags.json) printJson<'accept-clock'>({ isAccepted: true });
      else printLine('the clock is trusted, and lifecycle rules and deletion go on');
    }),
  );
  addRedundancyCommands(program);
}

function addRemoveCommand(nodes: Command): void {
  clientCommand(nodes, 'remove', 'take a decommissioned or lost node out of the cluster')
    .argument('<node>', 'its address, or the start of its id')
    .option('--accept-losses', 'remove it even if keys cannot be read without it')
    .action((node: string, flags: ClientFlags & { readonly acceptLosses?: boolean }) =>
      withStore(flags, async ({ admin }, signal) => {
        await admin.removeNode(node, { acceptsLosses: flags.acceptLosses, signal });
        const advice = await adviceAfterRemoval(admin);
        if (flags.json) {
          return printJson<'node decommission, node recommission, node remove'>({ node, advice });
        }
        printLine(`${node} is removed; stop it if it still runs`);
        if (advice !== undefined) printLine(advice);
      }),
    );
}

/** The pieces of a removed node are rebuilt only where the policy has capacity for them. */
async function adviceAfterRemoval(admin: ClusterAdmin): Promise<string | undefined> {
  const { storage } = await admin.status();
  const short = storage && shortfallOf(storage.redundancy?.policy, storage);
  if (short === undefined) return undefined;
  const next = `Add a node, or run \`kontiki-objectstore redundancy ${short.narrower}\``;
  return `Coded data stays short of pieces: ${short.what}. ${next}.`;
}
