import { withoutMinio } from './node/minio-arguments.js';
import { runCommand } from './program.js';

const args = withoutMinio(process.argv.slice(2));
const isNode = args[0] === 'start' || args[0] === 'server';

// A node goes on when nobody reads its output; a command ends with its reader, as in `ls | head`.
process.stderr.on('error', () => undefined);
process.stdout.on('error', (error: NodeJS.ErrnoException) => {
  if (isNode) return;
  if (error.code !== 'EPIPE') process.stderr.write(`cannot write: ${error.message}\n`);
  process.exit(error.code === 'EPIPE' ? 0 : 1);
});
// This word is only for the script `mc` of the image.
process.exitCode =
  args[0] === 'mc-stand-in'
    ? await runCommand(args.slice(1), (await import('./mc/mc-program.js')).createMcProgram)
    : await runCommand(args);
if (isNode || ['restore', 'recover', 'declare-lost', 'import-minio'].includes(args[0] ?? '')) {
  (await import('./node/hang-watch.js')).endIfHung();
}
if (isNode) await (await import('kontiki/cli')).endProcess();
