import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

/** The source folder: the build copies the files, and rewritten ones belong there. */
const FOLDER = fileURLToPath(new URL('../src/golden/', import.meta.url));

/** Set by `npm run test:interop -- --write`. */
export const IS_WRITING = process.env['KONTIKI_INTEROP_WRITE'] === '1';

/** What a command printed, and how it ended. */
export interface Outcome {
  readonly exitCode: number | null;
  readonly output: string;
}

const HEAD = '=== ';
const NO_LINE_END = '\\ no line end\n';

/** The result in the format of a golden file. */
export function outcomeText({ exitCode, output }: Outcome): string {
  const end = output === '' || output.endsWith('\n') ? '' : `\n${NO_LINE_END}`;
  // Editors and style checks change tabs.
  return `${output.replaceAll('\t', '\\t')}${end}--- exit status ${exitCode}\n`;
}

/** The outcomes of a golden file, by the titles of their commands. */
export function readGolden(name: string): ReadonlyMap<string, string> {
  const sections = readFileSync(`${FOLDER}${name}`, 'utf8').split(new RegExp(`^${HEAD}`, 'm'));
  return new Map(
    sections.slice(1).map((section) => {
      const end = section.indexOf('\n');
      return [section.slice(0, end), section.slice(end + 1)];
    }),
  );
}

export function writeGolden(name: string, outcomes: ReadonlyMap<string, string>): void {
  mkdirSync(FOLDER, { recursive: true });
  const sections = [...outcomes].map(([title, text]) => `${HEAD}${title}\n${text}`);
  writeFileSync(`${FOLDER}${name}`, sections.join(''));
}
