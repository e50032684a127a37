/** Generates the page on the findings of `status` from their catalogue. */
import { code, head, page } from './markdown.mjs';

/** The title of each part of the catalogue, and its file. */
const PARTS = [
  ['Stored data', 'model/finding-codes/data.ts'],
  ['Datanodes and their disks', 'model/finding-codes/node.ts'],
  ['Metadata, members and clocks', 'model/finding-codes/service.ts'],
  ['The copy at another site', 'model/finding-codes/site.ts'],
];

export const FINDING_MODULES = PARTS.map(([, path]) => path);

/** The link for each `Guide` of model/finding-codes/entry.ts. */
const GUIDES = {
  'failed-disk': '[A failed disk](failed-disk.md)',
  'lost-node': '[A lost node](lost-node.md)',
  'lost-metadata': '[Lost metadata](lost-metadata.md)',
  'deleted-objects': '[Deleted objects](deleted-objects.md)',
  growing: '[Growing](growing.md)',
  upgrades: '[Upgrades](upgrades.md)',
  monitoring: '[Monitoring](monitoring.md)',
  cluster: '[The ports of a cluster](operations.md#ports)',
  network: '[The network](network.md)',
  maintenance: '[Maintenance](upgrades.md#maintenance)',
  zones: '[Zones](growing.md#zones)',
  'clean-up': '[Clean up](failures.md#clean-up)',
  backups: '[Backups](failures.md#backups)',
  freeze: '[Freeze](failures.md#freeze)',
  clocks: '[Clocks](operations.md#clocks)',
  'drives-apart': '[Split brain](split-brain.md)',
  'differing-copies': '[The copies of the metadata differ](differing-copies.md)',
  'set-aside': '[Metadata that was set aside](split-brain.md#metadata-that-was-set-aside)',
  'erasure-coding': '[Erasure coding](erasure-coding.md)',
  encryption: '[Encryption](protection.md#encryption-at-rest)',
  access: '[Access](access.md)',
  events: '[Events](events.md)',
  'audit-log': '[The audit log](audit-log.md)',
  'single-sign-on': '[Single sign-on](single-sign-on.md)',
  site: '[The copy at another site](site.md)',
  standby: '[A standby](standby.md)',
  'import-minio': "[Importing MinIO's drives](import-minio.md)",
};

const INTRODUCTION = `[\`kontiki-objectstore status\`](commands.md#status) ends with the problems
that it has found, errors first. Each has the next step for its case, and its place in the
installed copy of this page:

\`\`\`text
warning: 10.0.0.3:9854 sends no heartbeats
  next: Start it. Once it counts as dead, \`status\` says whether the others have all its data
  see: /usr/lib/node_modules/kontiki-objectstore/docs/objectstore/findings.md#nodesilent
\`\`\`

The command exits with 1 if it finds an error, and with 0 if it finds only warnings. A line
\`effect:\` names a problem that follows from a disk, and ends when that disk is dealt with.

In a cluster of three or more nodes, "No problems found" means that every object has all its
replicas or pieces, and that any one node may stop. \`status\` reads no blocks, so corruption shows
only after a read, a [scrub](commands.md#scrub) or [\`fsck\`](commands.md#fsck) has found it.

Each node checks that the files of its blocks exist and are long enough: at its start, every hour,
and when \`status\` or \`safe-to-stop\` asks. A large node does so less often, and spends at most a
twentieth of its time on it.

## In scripts

In [\`status --json\`](json.md#status) and \`admin.status()\`, each of the \`findings\` has a
\`code\` and [\`fields\`](json.md#findingfields) beside its text. Check those, because the text
may change.

\`\`\`json
{
  "severity": "warning",
  "what": "10.0.0.3:9854 sends no heartbeats",
  "next": "Start it. Once it counts as dead, \`status\` says whether the others have all its data",
  "code": "NodeSilent",
  "fields": { "node": "10.0.0.3:9854", "isRemovable": false }
}
\`\`\`

A code keeps its meaning, and later releases may add codes. During an upgrade, the findings of a
node with an earlier release have only the text. An effect is a finding of its own, with
\`isEffect\`.`;

function linkTo(guide) {
  if (guide in GUIDES) return GUIDES[guide];
  throw new Error(`add the guide ${guide} to GUIDES in findings-page.mjs`);
}

function sectionOf([name, { severity, meaning, remedy, guides, fields, optionalFields = [] }]) {
  const names = [...fields.map(code), ...optionalFields.map((one) => `sometimes ${code(one)}`)];
  return [
    `### ${name}`,
    `**${severity === 'error' ? 'Error' : 'Warning'}.** ${meaning}`,
    `What to do: ${remedy} See ${guides.map(linkTo).join(' and ')}.`,
    names.length === 0 ? [] : `Fields: ${names.join(', ')}.`,
  ];
}

export function findingsPage(modules) {
  const parts = PARTS.map(([title, path]) => {
    const [catalogue] = Object.values(modules[path]);
    return [`## ${title}`, Object.entries(catalogue).map(sectionOf)];
  });
  return page(head('The findings of `status`', 'their catalogue'), INTRODUCTION, parts);
}
