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
 * In the order of the help. A short command spends most of its time on loading, so each is loaded
 * when it is asked for, and the help lists them without loading any.
 */
const COMMANDS: Readonly<Record<string, CommandEntry>> = {
  server: {
    description: 'run a server; it formats an empty storage directory and recovers a filled one',
    load: async () => (await import('./commands/server.js')).addServerCommand,
  },
  demo: {
    description:
      'run three servers with mutual TLS, write through a client, kill the leader, ' +
      'and check that nothing is lost',
    load: async () => (await import('./commands/demo.js')).addDemoCommand,
  },
  counter: {
    description: 'talk to the counter example',
    load: async () => (await import('./commands/counter.js')).addCounterCommand,
  },
  filestore: {
    description: 'talk to the file store example',
    load: async () => (await import('./commands/filestore.js')).addFilestoreCommand,
  },
  arithmetic: {
    description: 'talk to the arithmetic example',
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
  storage: {
    description: 'look into the directories of servers, mend them, copy them',
    load: async () => (await import('./commands/storage.js')).addStorageCommand,
  },
  sh: {
    description: "Ratis' shell: its commands, options, output and exit status",
    load: async () => (await import('./commands/shell.js')).addShellCommand,
  },
  config: {
    description: 'print the configuration keys: value, where it came from, and what it means',
    load: async () => (await import('./commands/config.js')).addConfigCommand,
  },
  status: {
    description: 'print the members of a group: role, term, how far they are, what they lack',
    load: async () => (await import('./commands/status.js')).addStatusCommand,
  },
  top: {
    description: 'show requests a second, and the stages of a write, again and again',
    load: async () => (await import('./commands/top.js')).addTopCommand,
  },
  doctor: {
    description: 'ask all members what is wrong, and say what to do next; status 1 on errors',
    load: async () => (await import('./commands/doctor.js')).addDoctorCommand,
  },
  bench: {
    description: 'try a cluster with writes, or reads: requests a second and their latency',
    load: async () => (await import('./commands/bench.js')).addBenchCommand,
  },
  completion: {
    description: 'print the completion for a shell',
    load: async () => (await import('./commands/completion.js')).addCompletionCommand,
  },
  version: {
    description: 'print the versions of kontiki and Node.js',
    load: async () => (await import('./commands/version.js')).addVersionCommand,
  },
};

/** What a sub-command of another one takes; the list of all commands has their names alone. */
function argumentsOf(command: Command): string {
  const isTop = command.parent?.parent == null;
  return isTop || command.commands.length > 0 ? '' : command.usage().replace(/^\[options\] ?/, '');
}

function namesFor(word: string): readonly string[] {
  if (word === '-V' || word === '--version') return [];
  // What shells complete are the others.
  const isAlone = Object.hasOwn(COMMANDS, word) && word !== 'completion';
  return isAlone ? [word] : Object.keys(COMMANDS);
}

/** Whether the words ask for the list of commands and nothing else. */
function isOverview([word = 'help', ...rest]: readonly string[]): boolean {
  return rest.length === 0 && ['help', '--help', '-h'].includes(word);
}

/**
 * The commands, as far as `args` need them: the one that they begin with, their names alone for the
 * overview, or all for words that are no command.
 */
export async function createProgram(args: readonly string[], io: ConsoleIo): Promise<Command> {
  const program = new commander.Command('kontiki');
  program
    .description('Raft consensus for Node.js')
    .version(versionText(), '-V, --version', 'print the version')
    .showSuggestionAfterError(true)
    // Short enough for what each command does to stand beside it.
    .configureHelp({
      subcommandTerm: (command) => `${command.name()} ${argumentsOf(command)}`.trimEnd(),
      optionDescription: (option) =>
        `${new commander.Help().optionDescription(option)}${option.mandatory ? ' (required)' : ''}`,
    })
    .exitOverride()
    .configureOutput({
      writeOut: (text) => io.out.write(text),
      // Errors of the parser arrive as exceptions, too: they are printed once, in our form.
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
  if (!isOverview(args)) (await import('./examples-help.js')).addExamples(program);
  return program;
}

/** Whether the parser threw this to end after printing the help or the version. */
export function isCleanExit(thrown: unknown): boolean {
  return thrown instanceof commander.CommanderError && thrown.exitCode === 0;
}
