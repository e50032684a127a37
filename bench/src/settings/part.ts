import type { Failures } from '../store/markdown.js';
import type { SettingsOptions } from './options.js';

/** One table of `settings`. */
export interface SettingsPart {
  readonly help: string;
  /** Whether it starts a system that must be confined to loopback (`runInNamespace`). */
  needsNamespace?(options: SettingsOptions): boolean;
  /** Downloads and builds what `run` needs. It is called once, while there is a network. */
  prepare?(options: SettingsOptions): Promise<void> | void;
  /** Prints the table as Markdown. Each row that may fail goes through `failures`. */
  run(options: SettingsOptions, failures: Failures): Promise<void>;
}
