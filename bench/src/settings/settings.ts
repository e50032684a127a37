/** What the main settings do: one short table for each. */
import { describeMachine } from '../machine.js';
import { Failures, step } from '../store/markdown.js';
import { isInNamespace, runInNamespace } from '../store/workspace.js';
import { connections } from './connections.js';
import { parseSettingsOptions, SETTINGS_OPTIONS_HELP } from './options.js';
import type { SettingsPart } from './part.js';
import { compose, dfsio } from './store-parts.js';
import { workers } from './workers.js';

const PARTS: Readonly<Record<string, SettingsPart>> = {
  connections,
  workers,
  compose,
  dfsio,
};

export function helpOf(parts: Readonly<Record<string, SettingsPart>>): string {
  const lines = Object.entries(parts).map(([name, { help }]) => `  ${name.padEnd(14)}${help}\n`);
  return lines.join('');
}

export const SETTINGS_HELP = `
Parts and options of settings (name the parts to run; default: all):
${helpOf(PARTS)}${SETTINGS_OPTIONS_HELP}`;

/** Resolves to whether every row has a result. */
export function runSettings(args: readonly string[]): Promise<boolean> {
  return runParts('settings', PARTS, args, Object.keys(PARTS));
}

/** Runs the parts that `args` name, or else the `usual` ones. */
export async function runParts(
  benchmark: string,
  all: Readonly<Record<string, SettingsPart>>,
  args: readonly string[],
  usual: readonly string[],
): Promise<boolean> {
  const options = parseSettingsOptions(args, Object.keys(all), { benchmark, usual });
  const parts = options.parts.flatMap((name) => all[name] ?? []);
  if (!isInNamespace()) {
    for (const part of parts) await part.prepare?.(options);
    if (parts.some((part) => part.needsNamespace?.(options))) return await runInNamespace();
  }
  const { processors, memoryGibibytes, node, commit = 'unknown' } = describeMachine();
  console.log(`${processors}, ${memoryGibibytes} GiB, Node ${node}, commit ${commit}.`);
  const failures = new Failures();
  for (const part of parts) await part.run(options, failures);
  for (const message of failures.messages) console.log(`\nFailed: ${message}`);
  step('done');
  return failures.messages.length === 0;
}
