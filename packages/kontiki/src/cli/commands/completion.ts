import type { Command } from 'commander';
import type { ConsoleIo } from '../console-io.js';

/** A command's path, and the sub-commands and options that may follow it. */
interface Words {
  /** `counter get`; empty for the program itself. */
  readonly path: string;
  readonly description: string;
  readonly commands: readonly Command[];
  readonly options: readonly { readonly flag: string; readonly description: string }[];
}

function wordsOf(command: Command, path: readonly string[] = []): Words[] {
  const options = command.options.flatMap(({ short, long, description }) =>
    [short, long].filter((flag) => flag != null).map((flag) => ({ flag, description })),
  );
  const own = {
    path: path.join(' '),
    description: command.description(),
    commands: command.commands,
    options,
  };
  const below = command.commands.flatMap((one) => wordsOf(one, [...path, one.name()]));
  return [own, ...below];
}

/** The completions of a command, separated by spaces. */
function candidates({ commands, options }: Words): string {
  return [...commands.map((one) => one.name()), ...options.map(({ flag }) => flag)].join(' ');
}

function cases(all: readonly Words[]): string {
  return all.map((one) => `    '${one.path}') words='${candidates(one)}' ;;`).join('\n');
}

/** Shell code that extracts the command path from the words typed so far. */
function pathLoop(all: readonly Words[]): string {
  return `  local path='' word known='|${all.map(({ path }) => path).join('|')}|'
  for word in "\${before[@]}"; do
    case "$known" in *"|\${path:+$path }$word|"*) path="\${path:+$path }$word" ;; *) break ;; esac
  done`;
}

function bashScript(all: readonly Words[]): string {
  return `# eval "$(kontiki completion bash)"
_kontiki() {
  local words='' current="\${COMP_WORDS[COMP_CWORD]}"
  local before=("\${COMP_WORDS[@]:1:COMP_CWORD-1}")
${pathLoop(all)}
  case "$path" in
${cases(all)}
  esac
  COMPREPLY=($(compgen -W "$words" -- "$current"))
}
complete -o default -F _kontiki kontiki
`;
}

function zshScript(all: readonly Words[]): string {
  return `#compdef kontiki
# eval "$(kontiki completion zsh)"
_kontiki() {
  local candidates=''
  local -a before=("\${(@)words[2,CURRENT-1]}")
${pathLoop(all)}
  case "$path" in
${cases(all).replaceAll('words=', 'candidates=')}
  esac
  compadd -- \${=candidates}
  _files
}
compdef _kontiki kontiki
`;
}

function quoted(text: string): string {
  return `'${text.replaceAll('\\', '\\\\').replaceAll("'", "\\'")}'`;
}

function fishScript(all: readonly Words[]): string {
  const lines = all.flatMap(({ path, commands, options }) => {
    const start = `complete -c kontiki -n ${quoted(`__kontiki_at ${path}`.trimEnd())}`;
    return [
      ...commands.map((one) => `${start} -a ${one.name()} -d ${quoted(one.description())}`),
      ...options.map(({ flag, description }) => {
        const kind = flag.startsWith('--') ? `-l ${flag.slice(2)}` : `-s ${flag.slice(1)}`;
        return `${start} ${kind} -d ${quoted(description)}`;
      }),
    ];
  });
  return `# kontiki completion fish | source
function __kontiki_at
  set -l known ${all.map(({ path }) => quoted(path)).join(' ')}
  set -l before (commandline -opc)
  set -e before[1]
  set -l path
  for word in $before
    contains -- "$path $word" $known; or contains -- "$path$word" $known; or break
    set -a path $word
  end
  test "$path" = "$argv"
end
${lines.join('\n')}
`;
}

const SCRIPTS = { bash: bashScript, zsh: zshScript, fish: fishScript } as const;

/** `kontiki completion bash|zsh|fish`: prints a shell completion script. */
export function addCompletionCommand(program: Command, io: ConsoleIo): void {
  const completion = program.command('completion');
  for (const [shell, script] of Object.entries(SCRIPTS)) {
    completion
      .command(shell)
      .description(`print the completion script for ${shell}`)
      .action(() => void io.out.write(script(wordsOf(program))));
  }
}
