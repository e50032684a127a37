import { type Command, Option } from 'commander';
import type { RaftClient } from '../../client/index.js';
import { escaped } from '../../common/printable.js';
import {
  assign,
  type Expression,
  getVariable,
  javaNumberText,
  parseExpression,
  variable,
} from '../../examples/arithmetic/index.js';
import { addClientOptions, type ClientOptions, withClient } from '../client.js';
import type { ConsoleIo } from '../console-io.js';
import { DEMO_GROUP_ID } from '../machines.js';
import { parsedBy } from '../options.js';

interface AssignOptions extends ClientOptions {
  readonly name: string;
  readonly value: Expression;
}

interface GetOptions extends ClientOptions {
  readonly name: string;
  readonly server?: string;
}

function nameOption(): Option {
  const parse = parsedBy((name) => {
    variable(name);
    return name;
  });
  return new Option('--name <name>', 'variable name').argParser(parse).makeOptionMandatory();
}

/** `kontiki arithmetic assign|get`: the client of the arithmetic example (spec: examples 4.4). */
export function addArithmeticCommand(program: Command, io: ConsoleIo): void {
  const arithmetic = program.command('arithmetic');
  const assignment = arithmetic
    .command('assign')
    .description('set a variable to the value of an expression; prints both')
    .addOption(nameOption())
    .addOption(
      new Option('--value <expression>', "such as 2.5, a, 'a + b', or √a")
        .argParser(parsedBy(parseExpression))
        .makeOptionMandatory(),
    );
  addClientOptions(assignment, DEMO_GROUP_ID, 'demoRaftGroup123').action((options: AssignOptions) =>
    run(options, io, (client) => assign(client, options.name, options.value)),
  );
  const get = arithmetic
    .command('get')
    .description('print a variable, using a linearizable read')
    .addOption(nameOption())
    .option('--server <name>', 'ask this server instead of the leader');
  addClientOptions(get, DEMO_GROUP_ID, 'demoRaftGroup123').action((options: GetOptions) =>
    run(options, io, (client) => getVariable(client, options.name, options.server)),
  );
}

async function run(
  options: ClientOptions & { readonly name: string },
  io: ConsoleIo,
  work: (client: RaftClient) => Promise<number | undefined>,
): Promise<void> {
  const value = await withClient(options, io, work);
  io.out.write(escaped`${options.name}=${value === undefined ? 'null' : javaNumberText(value)}\n`);
}
