/** Generates the object store's settings page from the comments and defaults in its sources. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { build } from 'esbuild';

export const STORE_SOURCES = 'packages/objectstore/src';

/** The prefix of each part's settings, its title, and the folder of its `settings.ts`. */
const PARTS = [
  ['om', 'Object manager', 'om'],
  ['scm', 'Storage container manager', 'scm'],
  ['datanode', 'Datanode', 'datanode'],
  ['s3', 'S3 gateway', 's3'],
  ['ozone', "Ports for Ozone's clients", 'ozone'],
  ['transfer', 'Transfers of clients and gateways', 'client'],
];
const FIELD = /^ {2}\/\*\*((?:(?!\*\/)[\s\S])*)\*\/\n {2}readonly (\w+)\??:/gm;
const TIMES = [
  ['d', 86_400_000],
  ['h', 3_600_000],
  ['min', 60_000],
  ['s', 1000],
];
const SIZES = [
  ['GiB', 2 ** 30],
  ['MiB', 2 ** 20],
  ['KiB', 2 ** 10],
];

const INTRODUCTION = `# Object store settings

<!-- Generated from the sources by \`npm run generate\`; do not edit. -->

Set one with \`kontiki-objectstore start --set NAME=VALUE\`, or in the options of \`startNode\`, as
in \`{ scm: { settings: { containerBytes } } }\`. Values are plain numbers: milliseconds or bytes,
as the name says. Give all nodes the same settings. Raft settings and \`ozone-site.xml\` are on the
page for [Ozone users](ozone.md).
`;

function defaultText(name, value) {
  if (value === Number.POSITIVE_INFINITY) return 'no limit';
  const units = /Ms$/.test(name) ? TIMES : /Bytes/.test(name) ? SIZES : [];
  const [unit, size] = units.find(([, one]) => value > 0 && value % one === 0) ?? [];
  return unit === undefined ? `\`${value}\`` : `\`${value}\` (${value / size} ${unit})`;
}

async function defaultsOf(root, file) {
  const { outputFiles } = await build({
    entryPoints: [file],
    bundle: true,
    format: 'esm',
    platform: 'node',
    // The settings use nothing else of the library.
    alias: { kontiki: join(root, 'packages/kontiki/src/common/errors.ts') },
    write: false,
    logLevel: 'silent',
  });
  const code = Buffer.from(outputFiles[0].contents).toString('base64');
  const module = await import(`data:text/javascript;base64,${code}`);
  return Object.entries(module).find(([name]) => /^DEFAULT_\w+_SETTINGS$/.test(name))[1];
}

export async function storeSettingsPage(root) {
  const sections = PARTS.map(async ([prefix, title, folder]) => {
    const file = join(root, STORE_SOURCES, folder, 'settings.ts');
    const comments = new Map(
      [...readFileSync(file, 'utf8').matchAll(FIELD)].map(([, comment, name]) => [name, comment]),
    );
    const rows = Object.entries(await defaultsOf(root, file)).map(([name, value]) => {
      if (!comments.has(name)) throw new Error(`${file}: ${name} has no comment`);
      const meaning = comments
        .get(name)
        .replace(/\s*\n *\*? */g, ' ')
        .trim();
      return `| \`${prefix}.${name}\` | ${defaultText(name, value)} | ${meaning} |\n`;
    });
    return `\n## ${title}\n\n| setting | default | meaning |\n|---|---|---|\n${rows.join('')}`;
  });
  return INTRODUCTION + (await Promise.all(sections)).join('');
}
