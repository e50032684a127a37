import { createRequire } from 'node:module';
import type * as Commander from 'commander';
import type { Command } from 'commander';
import { versionText } from './commands/version.js';
import type { ConsoleIo } from './console-io.js';

// Importing a CommonJS package makes Node start a lexer for its exports; `require` does not.
const commander = createRequire(import.meta.url)('commander') as typeof Commander;

type AddCommand = (program: Command, io: ConsoleIo) => void;

interface CommandEntry {
  readonly description: string;
  load(): Promise<AddCommand>;
}

/**
 * Loading dominates the run time of a short command, so each command is loaded on demand,
 * and the help lists them without loading any.
 */
const COMMANDS: Readonly<Record<string, CommandEntry>> = {
  server: {
    description: 'run a server; formats an empty storage directory, or recovers an existing one',
    load: async () => (await import('./commands/server.js')).addServerCommand,
  },
  demo: {
    description:
      'run three servers with mutual TLS, write through a client, kill the leader, ' +
      'and check that nothing is lost',
    load: async () => (await import('./commands/demo.js')).addDemoCommand,
  },
  counter: {
    description: 'client for the counter example',
    load: async () => (await import('./commands/counter.js')).addCounterCommand,
  },
  filestore: {
    description: 'client for the file store example',
    load: async () => (await import('./commands/filestore.js')).addFilestoreCommand,
  },
  arithmetic: {
    description: 'client for the arithmetic example',
    load: async () => (await import('./commands/arithmetic.js')).addArithmeticCommand,
  },
  kv: {
    description: 'read and write the key-value store (servers: --stateMachine store)',
    load: async () => (await import('./commands/kv.js')).addKvCommand,
  },
  lock: {
    description: 'run a command while holding a lock (servers: --stateMachine store)',
    load: async () => (await import('./commands/lock.js')).addLockCommand,
  },
  member: {
    description: 'list, add, remove, promote and replace the members of a group',
    load: async () => (await import('./commands/member.js')).addMemberCommand,
  },
  leader: {
    description: 'transfer the leadership of a group',
    load: async () => (await import('./commands/leader.js')).addLeaderCommand,
  },
  storage: {
    description: 'inspect, repair, back up and restore storage directories',
    load: async () => (await import('./commands/storage.js')).addStorageCommand,
  },
  sh: {
    description: 'the Ratis shell, with the same commands, options, output and exit status',
    load: async () => (await import('./commands/shell.js')).addShellCommand,
  },
  config: {
    description: 'print the settings with their values, origins and descriptions',
    load: async () => (await import('./commands/config.js')).addConfigCommand,
  },
  status: {
    description: 'print the role, term, log indices and lag of each member of a group',
    load: async () => (await import('./commands/status.js')).addStatusCommand,
  },
  top: {
    description: 'show live request rates and the latency of each write stage',
    load: async () => (await import('./commands/top.js')).addTopCommand,
  },
  doctor: {
    description: 'diagnose a group and suggest next steps; exits with 1 on errors',
    load: async () => (await import('./commands/doctor.js')).addDoctorCommand,
  },
  bench: {
    description: 'measure the write or read throughput and latency of a cluster',
    load: async () => (await import('./commands/bench.js')).addBenchCommand,
  },
  completion: {
    description: 'print a shell completion script',
    load: async () => (await import('./commands/completion.js')).addCompletionCommand,
  },
  version: {
    description: 'print the versions of kontiki and Node.js',
    load: async () => (await import('./commands/version.js')).addVersionCommand,
  },
};

/** The arguments shown beside a sub-command. The top-level list shows only names. */
function argumentsOf(command: Command): string {
  const isTop = command.parent?.parent == null;
  return isTop || command.commands.length > 0 ? '' : command.usage().replace(/^\[options\] ?/, '');
}

function namesFor(word: string): readonly string[] {
  if (word === '-V' || word === '--version') return [];
  // Completion needs all the other commands.
  const isAlone = Object.hasOwn(COMMANDS, word) && word !== 'completion';
  return isAlone ? [word] : Object.keys(COMMANDS);
}

/** Whether the arguments ask only for the list of commands. */
function isOverview([word = 'help', ...rest]: readonly string[]): boolean {
  return rest.length === 0 && ['help', '--help', '-h'].includes(word);
}

/**
 * Builds the program with only the commands that `args` need: the named command, just the names for
 * the overview, or all of them if the first argument is not a command.
 */
export async function createProgram(args: readonly string[], io: ConsoleIo): Promise<Command> {
  const program = new commander.Command('kontiki');
  program
    .description('Raft consensus for Node.js')
    .version(versionText(), '-V, --version', 'print the version')
    .showSuggestionAfterError(true)
    // Keep the terms short, so that each description fits beside its command.
    .configureHelp({
      subcommandTerm: (command) => `${command.name()} ${argumentsOf(command)}`.trimEnd(),
      optionDescription: (option) =>
        `${new commander.Help().optionDescription(option)}${option.mandatory ? ' (required)' : ''}`,
    })
    .exitOverride()
    .configureOutput({
      writeOut: (text) => io.out.write(text),
      // Parser errors are also thrown; they are printed once, in our format.
      writeErr: (text) => {
        if (!text.startsWith('error:')) io.err.write(text);
      },
    });
  const wanted = namesFor(args[0] ?? '');
  for (const [name, { description, load }] of Object.entries(COMMANDS)) {
    if (!wanted.includes(name)) continue;
    if (isOverview(args)) program.command(name);
    else (await load())(program, io);
    program.commands.find((command) => command.name() === name)?.description(description);
  }
  if (wanted.length === 0) return program;
  (await import('./examples-help.js')).addExamples(program);
  (await import('./kebab-aliases.js')).addKebabAliases(program);
  return program;
}

/** Whether the parser threw this to exit after printing the help or the version. */
export function isCleanExit(thrown: unknown): boolean {
  return thrown instanceof commander.CommanderError && thrown.exitCode === 0;
}
