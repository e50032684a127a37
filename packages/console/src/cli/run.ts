import { endProcess } from 'kontiki/cli';
import { runCommand } from './program.js';

// The console goes on when nobody reads its output.
for (const stream of [process.stdout, process.stderr]) stream.on('error', () => undefined);
process.exitCode = await runCommand(process.argv.slice(2));
await endProcess();
