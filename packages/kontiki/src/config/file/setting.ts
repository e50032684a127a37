import { escapeCharacter, printable } from '../../common/printable.js';
import { ConfigurationFileError } from '../errors.js';

/** One key and value, and where they were written. */
export interface Setting {
  readonly key: string;
  /** Before `${name}` is expanded. */
  readonly value: string;
  /** The path as it was given, or the option that gave the setting, such as `-D`. */
  readonly file: string;
  /** From 1; undefined for an option. */
  readonly line: number | undefined;
  /** Marked `<final>` in XML: nothing later may change it. */
  readonly isFinal: boolean;
}

export type Location = Pick<Setting, 'file' | 'line'>;

/** Characters that an editor does not show, or shows like a space. */
export const INVISIBLE = /[\p{Cf}\p{Default_Ignorable_Code_Point}]|(?! )\p{Zs}/gu;

/** `file:line`. */
export function locationText({ file, line }: Location): string {
  return line === undefined ? file : `${file}:${line}`;
}

/** The reader has to see what is wrong with a line, so invisible characters are escaped too. */
function revealed(text: string): string {
  return printable(text).replace(INVISIBLE, escapeCharacter);
}

const EXCERPT_LENGTH = 120;

/** As much of a user's text as a message quotes. */
export function excerpt(text: string): string {
  return text.length <= EXCERPT_LENGTH ? text : `${text.slice(0, EXCERPT_LENGTH)}...`;
}

/** The error that refuses a configuration. */
export function refusal(at: Location, reason: string, cause?: unknown): ConfigurationFileError {
  const options = cause === undefined ? undefined : { cause };
  return new ConfigurationFileError(at.file, at.line, revealed(reason), options);
}

/** Collects the warnings of one reading of a configuration. */
export class Warnings {
  readonly messages: string[] = [];

  /** Without a location, the text has to name the key. */
  add(at: Location | undefined, text: string): void {
    this.messages.push(revealed(at === undefined ? text : `${locationText(at)}: ${text}`));
  }

  /** Throws ConfigurationFileError when it is unsafe to go on, and warns otherwise. */
  addOrRefuse(isUnsafe: boolean, at: Location, text: string): void {
    if (isUnsafe) throw refusal(at, text);
    this.add(at, text);
  }
}

/** The line, from 1, of the character at `index`. */
export function lineAt(text: string, index: number): number {
  return text.slice(0, index).split(/\r\n|\r|\n/).length;
}
