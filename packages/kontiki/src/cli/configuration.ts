import { statSync } from 'node:fs';
import type { Logger } from '../common/logger.js';
import { ConfigurationFileError } from '../config/errors.js';
import { isAccessKey, keyWrittenAs } from '../config/file/key-checks.js';
import { type MergedSettings, mergeSettings, withLocation } from '../config/file/merge.js';
import { refusal, type Setting, Warnings } from '../config/file/setting.js';
import type { RaftProperties } from '../config/raft-properties.js';
import { isKeyName } from '../config/registry.js';
import { readSettings } from '../runtime/configuration-file.js';
import { PROCESS_LOOKUPS } from '../runtime/process-lookups.js';
import { systemCodeOf } from '../runtime/vfs/errors.js';
import { CliError } from './cli-error.js';
import type { ConsoleIo } from './console-io.js';

/** Lowers info to debug: the value of each setting is only of interest when debugging. */
function quieter(logger: Logger): Logger {
  return {
    isEnabled: (level) => logger.isEnabled(level === 'info' ? 'debug' : level),
    log: (level, message, fields) =>
      logger.log(level === 'info' ? 'debug' : level, message, fields),
  };
}

export interface ConfigurationSources {
  /** The files of `--conf`, in ascending precedence. */
  readonly conf?: readonly string[];
  readonly define: readonly (readonly [string, string])[];
}

export interface ServerSources extends ConfigurationSources {
  /** The directories of `--storage`, which override any configuration file. */
  readonly storage?: readonly string[];
}

function optionSetting(option: string, key: string, value: string): Setting {
  return { key: key.trim(), value, file: option, line: undefined, isFinal: false };
}

function readFile(file: string, warnings: Warnings): Setting[] {
  try {
    return readSettings(file, warnings);
  } catch (error) {
    // A missing file may appear soon, so this does not exit as a bad argument.
    const isIo = error instanceof ConfigurationFileError && isSystemError(error.cause);
    if (!isIo) throw error;
    throw new CliError(`cannot read --conf ${error.message}`, undefined, { cause: error });
  }
}

function isSystemError(error: unknown): boolean {
  return systemCodeOf(error) !== undefined && 'syscall' in (error as object);
}

function settingsOf(sources: ConfigurationSources, warnings: Warnings): Setting[] {
  return [
    ...(sources.conf ?? []).flatMap((file) => readFile(file, warnings)),
    ...sources.define.map(([key, value]) => optionSetting('-D', key, value)),
  ];
}

/** Prints the warnings of `read`, even if it throws. */
function reportingTo<T>(io: ConsoleIo, read: (warnings: Warnings) => T): T {
  const warnings = new Warnings();
  try {
    return read(warnings);
  } finally {
    for (const message of warnings.messages) io.err.write(`warning: ${message}\n`);
  }
}

function merge(settings: readonly Setting[], logger: Logger, warnings: Warnings): MergedSettings {
  return mergeSettings(settings, { lookups: PROCESS_LOOKUPS, logger: quieter(logger) }, warnings);
}

/**
 * The configuration of a client: the command's `defaults`, then the files, then `-D`; later ones
 * win. Prints warnings. Throws CliError, ConfigurationFileError or ConfigurationError.
 */
export function loadConfiguration(
  sources: ConfigurationSources,
  defaults: Readonly<Record<string, string>>,
  io: ConsoleIo,
  logger: Logger,
): RaftProperties {
  return reportingTo(io, (warnings) => {
    const { properties } = merge(settingsOf(sources, warnings), logger, warnings);
    for (const [key, value] of Object.entries(defaults)) properties.setIfUnset(key, value);
    return properties;
  });
}

/** Warns that variables such as `KONTIKI_ACCESS_CLIENTS` are not read as settings. */
function checkEnvironment({ settings }: MergedSettings, warnings: Warnings): void {
  for (const [name, value] of Object.entries(process.env)) {
    const key = /^(kontiki|raft)[._]/i.test(name) && value !== '' ? keyWrittenAs(name) : undefined;
    if (key === undefined || settings.has(key)) continue;
    warnings.addOrRefuse(
      isAccessKey(key),
      { file: 'environment', line: undefined },
      `${name} is not read; write ${key} = \${env.${name}} in the file of --conf, or use -D`,
    );
  }
}

/** A pipe has been read already, and opening a named one would block the server. */
function refusePipes(files: readonly string[]): void {
  for (const file of files) {
    const stats = statSync(file, { throwIfNoEntry: false });
    if (stats?.isFIFO() === true || stats?.isSocket() === true) {
      throw refusal({ file, line: undefined }, 'a pipe cannot be read again; use a regular file');
    }
  }
}

/** A typo, or a file that is being written, must not lift an access rule of a running server. */
function refuseLostAccessRules(
  previous: MergedSettings,
  next: readonly Setting[],
  warnings: Warnings,
): void {
  for (const [key, { file }] of previous.settings) {
    if (!isAccessKey(key) || next.some((setting) => setting.key === key)) continue;
    const whole = { file, line: undefined };
    const isEmptied = !next.some((setting) => setting.file === file);
    if (isEmptied || warnings.messages.some((message) => message.includes(key))) {
      const cause = isEmptied ? 'the file has no settings' : 'its name seems to be misspelled';
      throw refusal(whole, `${key} would be lifted, as ${cause}; set it, or restart the server`);
    }
    warnings.add(whole, `${key} is no longer set, so its default applies`);
  }
}

/**
 * The configuration of a server, with the origin of each value. `previous` is the one in force when
 * this is a reload. Prints warnings and throws like `loadConfiguration`.
 */
export function loadServerConfiguration(
  sources: ServerSources,
  io: ConsoleIo,
  logger: Logger,
  previous?: MergedSettings,
): MergedSettings {
  return reportingTo(io, (warnings) => {
    if (previous !== undefined) refusePipes(sources.conf ?? []);
    const settings = settingsOf(sources, warnings);
    if (sources.storage !== undefined) {
      const directories = sources.storage.join(',');
      settings.push(optionSetting('--storage', 'raft.server.storage.dir', directories));
    }
    const merged = merge(settings, logger, warnings);
    checkEnvironment(merged, warnings);
    if (previous !== undefined) refuseLostAccessRules(previous, settings, warnings);
    // A reload compares raw text, and must notice a change in the value of `${name}`.
    const { properties } = merged;
    for (const key of merged.settings.keys()) {
      if (isKeyName(key)) properties.setRaw(key, properties.getExpanded(key) ?? '');
    }
    return merged;
  });
}

/** Runs `work`, and adds the file and line to an error about an invalid setting. */
export async function locatingErrors<T>(
  { settings }: MergedSettings,
  work: () => T | Promise<T>,
): Promise<T> {
  try {
    return await work();
  } catch (error) {
    throw withLocation(error, settings);
  }
}
