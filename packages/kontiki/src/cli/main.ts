// Every start loads this file and its imports, so they must not import the library.
import { type ConsoleIo, processIo } from './console-io.js';
import { createProgram, isCleanExit } from './program.js';

/** These print only our own text, so they need not load the library for its escaping. */
const OWN_TEXT = /^(-h|-V|(--)?(help|version))$/;

/** Runs one command and returns its exit status. A failure is reported in one line on `err`. */
export async function runCli(args: readonly string[], streams: ConsoleIo): Promise<number> {
  const isOwnText = OWN_TEXT.test(args[0] ?? 'help');
  const io = isOwnText ? streams : (await import('./escaping-io.js')).escapingIo(streams);
  // The shell's arguments follow Ratis' rules.
  if (args.includes('sh') && (await import('./shell/generic-options.js')).isShell(args)) {
    const { runShell } = await import('./shell/shell.js');
    return await runShell(args, io);
  }
  const program = await createProgram(args, io);
  try {
    await program.parseAsync([...args], { from: 'user' });
    return 0;
  } catch (error) {
    if (isCleanExit(error)) return 0;
    const { reportFailure } = await import('./failure.js');
    return reportFailure(error, program, args, io);
  }
}

/**
 * Exits quietly when the reader closes the pipe, as in `kontiki config | head`. A server keeps
 * running even if its output cannot be written.
 */
function endWithReader(isServer: boolean): void {
  process.stderr.on('error', () => undefined);
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    if (isServer) return;
    if (error.code === 'EPIPE') process.exit();
    process.stderr.write(`kontiki: cannot write: ${error.message}\n`);
    process.exit(1);
  });
}

/** Entry point of the `kontiki` command. */
export async function main(args: readonly string[]): Promise<void> {
  const isServer = args[0] === 'server';
  endWithReader(isServer);
  process.exitCode = await runCli(args, processIo());
  if (isServer) await (await import('./end-process.js')).endProcess();
}
