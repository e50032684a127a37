/** The reference of the `kontiki` command: what each of its commands says with `--help`. */
import { runCli } from '../../packages/kontiki/dist/cli/main.js';

const LIST = /^Commands:\n((?: {2}.*\n?)+)/m;
const ENTRY = /^ {2}([a-z][\w-]*)/gm;
const SHELL_ENTRY = /^\t \[([a-z]+) \[/gm;

async function helpOf(words) {
  let text = '';
  const stream = {
    write: (part) => {
      text += part;
    },
  };
  // The shell tells its usage when it is asked for nothing.
  const isShell = words[0] === 'sh';
  await runCli(isShell ? words : [...words, '--help'], { out: stream, err: stream });
  return text.replace('No sub-command is specified\n', '').trim().replace(/ +$/gm, '');
}

/** A command and those below it, as parts of the page. */
async function describe(words) {
  const help = await helpOf(words);
  if (help === '') throw new Error(`kontiki ${words.join(' ')} has no help`);
  const entries = [
    // The overview has its commands in several groups.
    ...(words.length === 0 ? help : (LIST.exec(help)?.[1] ?? '')).matchAll(ENTRY),
    ...(words.length === 1 ? help.matchAll(SHELL_ENTRY) : []),
  ];
  const names = entries.map(([, name]) => name);
  const parts = [`${'#'.repeat(words.length + 1)} kontiki ${words.join(' ')}`.trimEnd()];
  parts.push(`\`\`\`text\n${help}\n\`\`\``);
  for (const name of names.filter((one) => one !== 'help')) {
    parts.push(...(await describe([...words, name])));
  }
  return parts;
}

export async function commandsPage() {
  const parts = await describe([]);
  return `${parts.join('\n\n').replace(/^# kontiki$/m, '# The kontiki command')}\n`;
}
