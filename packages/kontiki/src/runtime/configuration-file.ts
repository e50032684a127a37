import { closeSync, openSync, readSync } from 'node:fs';
import { messageOf } from '../common/errors.js';
import { decodeFile, isXml } from '../config/file/encoding.js';
import { mergeSettings } from '../config/file/merge.js';
import { readProperties } from '../config/file/properties-format.js';
import { refusal, type Setting, Warnings } from '../config/file/setting.js';
import { HadoopXmlReader } from '../config/file/xml-format.js';
import type { PropertiesContext, RaftProperties } from '../config/raft-properties.js';
import { PROCESS_LOOKUPS } from './process-lookups.js';
import { systemCodeOf } from './vfs/errors.js';
import { parseXml } from './xml-parser.js';

const FILE_BYTES_MAX = 1024 * 1024;
const SETTINGS_MAX = 5_000;

const READ_FAILURES: Readonly<Record<string, string>> = {
  ENOENT: 'no such file',
  EACCES: 'permission denied',
  EISDIR: 'is a directory',
};

/** How `readConfigurationFile` reads. By default `${env.NAME}` is looked up in the environment. */
export interface ConfigurationFileOptions extends PropertiesContext {
  /** Keys that begin with one of these, such as `shop.`, are yours: they cause no warning. */
  readonly applicationPrefixes?: readonly string[];
}

/** What `readConfigurationFile` found. */
export interface ConfigurationFile {
  /** For `RaftServer.create` and `RaftClient.create`; `getExpanded` reads your own keys. */
  readonly properties: RaftProperties;
  /** The setting in force for each key, with its file and line. */
  readonly settings: ReadonlyMap<string, Setting>;
  /** What was ignored or is doubtful, one printable line each. Show them to the operator. */
  readonly warnings: readonly string[];
}

/** Reads to the end without asking for the size, which a pipe or a device does not have. */
function readAtMost(file: string, limitBytes: number): Uint8Array {
  const descriptor = openSync(file, 'r');
  try {
    const buffer = Buffer.allocUnsafe(limitBytes);
    let length = 0;
    while (length < limitBytes) {
      const count = readSync(descriptor, buffer, length, limitBytes - length, null);
      if (count === 0) break;
      length += count;
    }
    return buffer.subarray(0, length);
  } finally {
    closeSync(descriptor);
  }
}

function readXml(text: string, file: string, warnings: Warnings): Setting[] {
  const reader = new HadoopXmlReader(file, warnings);
  parseXml(text, file, reader);
  return reader.settings;
}

/** The settings of one file in their order. Throws ConfigurationFileError. */
export function readSettings(file: string, warnings: Warnings): Setting[] {
  const whole = { file, line: undefined };
  let bytes: Uint8Array;
  try {
    bytes = readAtMost(file, FILE_BYTES_MAX + 1);
  } catch (error) {
    throw refusal(whole, READ_FAILURES[systemCodeOf(error) ?? ''] ?? messageOf(error), error);
  }
  if (bytes.length > FILE_BYTES_MAX) {
    throw refusal(whole, 'a configuration file may have at most 1 MiB; is this the right file?');
  }
  const text = decodeFile(bytes, file, warnings);
  const settings = (isXml(text) ? readXml : readProperties)(text, file, warnings);
  const excess = settings[SETTINGS_MAX];
  if (excess !== undefined) {
    throw refusal(excess, `a configuration file may have at most ${SETTINGS_MAX} settings`);
  }
  if (text.trim() === '') warnings.add(whole, 'the file is empty');
  return settings;
}

/**
 * Reads a configuration file in Java properties or Hadoop XML format, as `kontiki --conf` does. Of
 * several files, later ones override earlier ones. Reads synchronously. Throws
 * ConfigurationFileError, which names file and line.
 */
export function readConfigurationFile(
  path: string | readonly string[],
  options: ConfigurationFileOptions = {},
): ConfigurationFile {
  const warnings = new Warnings();
  const settings = [path].flat().flatMap((file) => readSettings(file, warnings));
  const merged = mergeSettings(settings, { lookups: PROCESS_LOOKUPS, ...options }, warnings);
  return { ...merged, warnings: warnings.messages };
}
