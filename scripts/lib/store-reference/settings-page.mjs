/** Generates the object store's settings page from the comments and defaults in its sources. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { code, head, page, table } from './markdown.mjs';
import { STORE_SOURCES } from './sources.mjs';

/** The prefix of each part's settings, its title, and the folder of its `settings.ts`. */
const PARTS = [
  ['om', 'Object manager', 'om'],
  ['scm', 'Storage container manager', 'scm'],
  ['datanode', 'Datanode', 'datanode'],
  ['s3', 'S3 gateway', 's3'],
  ['ozone', "Ports for Ozone's clients", 'ozone'],
  ['transfer', 'Transfers of clients and gateways', 'client'],
];
/** They come first, and not again under their parts. */
const COMMON = `om.deletionGraceMs om.lifecycleIntervalMs om.backupIntervalMs om.abandonedUploadMs
  om.signInKeysMs scm.staleAfterMs scm.deadAfterMs scm.allowsLessProtection
  scm.balanceThresholdPercent scm.balanceBytesPerSecond datanode.diskCapacityBytes
  datanode.diskReserveBytes datanode.diskTimeoutMs datanode.scrubIntervalMs
  datanode.syncBytesPerSecond s3.idleTimeoutMs s3.maxConnections s3.threads
  transfer.uploadMemoryBytes transfer.downloadMemoryBytes`
  .split(/\s+/)
  .map((name) => code(name));
const isCommon = ([name]) => COMMON.includes(name);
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

export const SETTINGS_MODULES = PARTS.map(([, , folder]) => `${folder}/settings.ts`);

const INTRODUCTION = `Set one with \`--set NAME=VALUE\` of \`start\` or \`server\`, in the variable
\`KONTIKI_SET\` (spaces separate several, and \`--set\` overrides them), or in the
options of \`startNode\`, as in \`{ scm: { settings: { containerBytes } } }\`. Values are plain
numbers: milliseconds or bytes, as the name says. Give all nodes the same settings. Ports,
directories and certificates are [flags](commands.md#start). Raft settings and \`ozone-site.xml\`
are on the page for [Ozone users](ozone.md).`;

function defaultText(name, value) {
  if (value === Number.POSITIVE_INFINITY) return 'no limit';
  const units = /Ms$/.test(name) ? TIMES : /Bytes/.test(name) ? SIZES : [];
  const [unit, size] = units.find(([, one]) => value > 0 && value % one === 0) ?? [];
  return unit === undefined ? `\`${value}\`` : `\`${value}\` (${value / size} ${unit})`;
}

export function settingsPage(root, modules) {
  const parts = PARTS.map(([prefix, title, folder]) => {
    const path = `${folder}/settings.ts`;
    const source = readFileSync(join(root, STORE_SOURCES, path), 'utf8');
    const comments = new Map([...source.matchAll(FIELD)].map(([, text, name]) => [name, text]));
    const [, defaults] = Object.entries(modules[path]).find(([name]) =>
      /^DEFAULT_\w+_SETTINGS$/.test(name),
    );
    const rows = Object.entries(defaults).map(([name, value]) => {
      if (!comments.has(name)) throw new Error(`${path}: ${name} has no comment`);
      const meaning = comments
        .get(name)
        .replace(/\s*\n *\*? */g, ' ')
        .trim();
      return [code(`${prefix}.${name}`), defaultText(name, value), meaning];
    });
    return { title, rows };
  });
  const section = (title, rows) => [`## ${title}`, table(['setting', 'default', 'meaning'], rows)];
  const sections = [
    section(
      'Those that an operator may need',
      parts.flatMap(({ rows }) => rows.filter(isCommon)),
    ),
    ...parts.map(({ title, rows }) =>
      section(
        title,
        rows.filter((row) => !isCommon(row)),
      ),
    ),
  ];
  return page(head('Object store settings', 'the sources'), INTRODUCTION, sections);
}
