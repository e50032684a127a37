import type { TlsOptions } from '../../rpc/transport.js';
import { badArgument } from '../cli-error.js';
import { TLS_FILE_OPTIONS, tlsOf, variableOf } from '../tls-files.js';

/** Options that may appear anywhere among the shell's arguments (spec: shell 1). */
export interface GenericOptions {
  readonly define: readonly (readonly [string, string])[];
  /** Configuration files. This option and the TLS options are Kontiki extensions. */
  readonly conf?: readonly string[];
  readonly tls?: TlsOptions;
}

/** JVM options, accepted so that scripts run unchanged. */
const IGNORED = /^-(?:X|agentlib|javaagent)/;
const FILE_FLAGS = ['--conf', ...TLS_FILE_OPTIONS.map(([, flag]) => flag)];
const FILES = new RegExp(`^(${FILE_FLAGS.join('|')})(?:=(.*))?$`);

function isGeneric(word: string): boolean {
  return word.startsWith('-D') || IGNORED.test(word) || FILES.test(word);
}

/** Whether the arguments invoke the Ratis shell: `sh`, possibly after generic options. */
export function isShell(words: readonly string[]): boolean {
  return words.find((word) => !isGeneric(word)) === 'sh';
}

/** Extracts the generic options from the arguments. Throws CliError for unreadable files. */
export function takeGenericOptions(words: readonly string[]): {
  readonly rest: readonly string[];
  readonly generic: GenericOptions;
} {
  const rest: string[] = [];
  const define: [string, string][] = [];
  const conf: string[] = [];
  const files = new Map<string, string>();
  for (let i = 0; i < words.length; i++) {
    const word = words[i] ?? '';
    const file = FILES.exec(word);
    if (file !== null) {
      const value = file[2] ?? words[++i];
      if (value === undefined) throw badArgument(`${word} needs the name of a file`);
      if (file[1] === '--conf') conf.push(value);
      else files.set(file[1] ?? '', value);
    } else if (word.startsWith('-D')) {
      const at = word.indexOf('=');
      // As in the JVM, a property without a value is set to the empty string.
      define.push(at < 0 ? [word.slice(2), ''] : [word.slice(2, at), word.slice(at + 1)]);
    } else if (!IGNORED.test(word)) {
      rest.push(word);
    }
  }
  // As for the other commands, the environment supplies options that are not given.
  const fileOf = (flag: string) => files.get(flag) ?? (process.env[variableOf(flag)] || undefined);
  const tls = tlsOf(Object.fromEntries(TLS_FILE_OPTIONS.map(([key, flag]) => [key, fileOf(flag)])));
  return {
    rest,
    generic: {
      define,
      ...(conf.length === 0 ? {} : { conf }),
      ...(tls === undefined ? {} : { tls }),
    },
  };
}
