import { type Command, Option } from 'commander';
import type { RaftGroupId } from '../../protocol/ids.js';
import { addCommonOptions, type CommonOptions, parseGroupId, secondsFrom } from '../options.js';

/** Options of the commands that inspect a group. */
export interface InspectOptions extends CommonOptions {
  readonly raftGroup?: RaftGroupId;
  /** Seconds to wait for one member's reply. */
  readonly timeout: number;
  readonly json?: boolean;
}

export function addInspectOptions(command: Command): Command {
  command
    .addOption(
      new Option(
        '-g, --raftGroup <id>',
        'group name or UUID; not needed when the members serve one group',
      ).argParser(parseGroupId),
    )
    .addOption(
      new Option('--timeout <seconds>', 'how long a member may take to reply')
        .argParser(secondsFrom(1))
        .default(5),
    )
    .option('--json', 'print JSON (schema in docs/schemas)');
  return addCommonOptions(command, 'client');
}
