import type { Command } from 'commander';
import { NULL_LOGGER } from '../../common/logger.js';
import { printable } from '../../common/printable.js';
import { describeConfiguration, type KeyDescription } from '../../config/describe.js';
import type { MergedSettings } from '../../config/file/merge.js';
import { configurationPage } from '../../config/markdown.js';
import { FOLLOWS_LOAD } from '../../config/raft-properties.js';
import { definitionOf, nearestKey } from '../../config/registry.js';
import { checkServerProperties } from '../../config/server-checks.js';
import { badArgument } from '../cli-error.js';
import {
  type ConfigurationSources,
  loadServerConfiguration,
  locatingErrors,
} from '../configuration.js';
import type { ConsoleIo } from '../console-io.js';
import { addConfigurationOptions } from '../options.js';

interface ConfigCommandOptions extends ConfigurationSources {
  readonly set?: boolean;
  readonly json?: boolean;
  readonly markdown?: boolean;
}

/** `kontiki config --json`, version 1 of its schema. */
export interface ConfigResult {
  readonly schema: 'kontiki.config/1';
  readonly keys: readonly ShownKey[];
}

export interface ShownKey extends KeyDescription {
  /** Where the value came from, in human-readable form. */
  readonly origin: string;
}

/** `kontiki config`: every setting with its value, origin and description. */
export function addConfigCommand(program: Command, io: ConsoleIo): void {
  const command = program
    .command('config')
    .argument('[text...]', 'print only settings whose name contains one of these');
  addConfigurationOptions(command)
    .option('--set', 'print only settings that are set explicitly')
    .option('--json', 'print JSON (schema in docs/schemas)')
    .option('--markdown', 'print the reference page of all settings, without values')
    .action((texts: string[], options: ConfigCommandOptions) => printConfig(texts, options, io));
}

async function printConfig(
  texts: readonly string[],
  options: ConfigCommandOptions,
  io: ConsoleIo,
): Promise<void> {
  if (options.markdown === true) {
    if (options.json === true) throw badArgument('--json and --markdown cannot be combined');
    io.out.write(configurationPage());
    return;
  }
  const loaded = loadServerConfiguration(options, io, NULL_LOGGER);
  await locatingErrors(loaded, () => checkServerProperties(loaded.properties));
  const shown = describeConfiguration(loaded.properties)
    .filter(({ key }) => texts.length === 0 || texts.some((text) => key.includes(text)))
    .filter(({ source }) => options.set !== true || source === 'set');
  if (shown.length === 0 && options.set !== true) throw noSuchKey(texts);
  const described = shown.map((one) => ({ ...one, origin: originOf(one, loaded) }));
  if (options.json === true) {
    const result: ConfigResult = { schema: 'kontiki.config/1', keys: described };
    io.out.write(`${JSON.stringify(result, undefined, 2)}\n`);
  } else for (const one of described) io.out.write(textOf(one));
}

function noSuchKey(texts: readonly string[]): Error {
  const nearest = texts.map(nearestKey).find((key) => key !== undefined);
  const hint = nearest === undefined ? '' : `; did you mean ${nearest}?`;
  return badArgument(`no setting has ${texts.join(' or ')} in its name${hint}`);
}

function originOf({ key, source, fallbackKey }: KeyDescription, loaded: MergedSettings): string {
  if (source === 'default') return 'default';
  if (source === 'fallback') return `from ${fallbackKey}`;
  const { alias, aliasOf } = definitionOf(key);
  const names = [aliasOf, key, alias].filter((name) => name !== undefined);
  return (
    names.map((name) => loaded.settings.get(name)?.file).find((one) => one !== undefined) ?? 'set'
  );
}

/** An empty access list admits nobody, while an unset one may admit everybody. */
function valueText({ key, value, source, type }: ShownKey): string {
  if (source === 'default' && FOLLOWS_LOAD.has(key)) return 'not set, follows the load';
  if (value !== undefined && value !== '') return `= ${value}`;
  if (source !== 'set') return 'not set';
  return type === 'list' || type === 'paths' ? 'is an empty list' : 'is empty';
}

function textOf(one: ShownKey): string {
  const lines = [`${one.key} ${valueText(one)}  (${one.origin})`, `    ${one.meaning}`];
  const defaultText = FOLLOWS_LOAD.has(one.key) ? 'follows the load' : one.defaultText;
  const unset = one.source === 'default' ? '' : `; default: ${defaultText ?? 'none'}`;
  lines.push(`    ${one.type}: ${one.range}${unset}`);
  if (one.unusedReason !== undefined) lines.push(`    No effect: ${one.unusedReason}`);
  return `${lines.map(printable).join('\n')}\n`;
}
