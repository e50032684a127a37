import type { Command } from 'commander';
import { type HelpGroup, showExamples, showInGroups } from '../internal/help.js';

const PEERS = '-r n0:host0:6000,n1:host1:6000,n2:host2:6000';
const GROUP = '02511d47-d67c-49a3-9011-abb3109a44c1';
const SERVER = `kontiki server --id n0 ${PEERS} --storage /data`;

export const COMMAND_GROUPS: readonly HelpGroup[] = [
  {
    title: 'Run servers',
    names: ['server', 'demo', 'config'],
    example: `${SERVER} -m store`,
  },
  {
    title: 'Use a group',
    names: ['kv', 'lock', 'counter', 'filestore', 'arithmetic'],
    example: `kontiki kv put config/color blue ${PEERS}`,
  },
  {
    title: 'Watch a group',
    names: ['status', 'top', 'doctor', 'bench'],
    example: `kontiki doctor ${PEERS}`,
  },
  {
    title: 'Change and repair a group',
    names: ['member', 'leader', 'storage', 'sh'],
    example: `kontiki member add n3:host3:6000 ${PEERS}`,
  },
  {
    title: 'This command',
    names: ['completion', 'version', 'help'],
    example: 'kontiki help server',
  },
];

/** Help examples by command path. A parent command shows those of its sub-commands. */
export const EXAMPLES: Readonly<Record<string, readonly string[]>> = {
  server: [`${SERVER} -m counter`, `${SERVER} -m ./machine.js -D kontiki.monitoring.port=9464`],
  demo: ['kontiki demo'],
  'counter increment': [`kontiki counter increment -n 100 ${PEERS}`],
  'counter get': [`kontiki counter get ${PEERS}`],
  'kv get': [`kontiki kv get config/color ${PEERS}`],
  'kv delete': [`kontiki kv delete config/color ${PEERS}`],
  'kv list': [`kontiki kv list config/ ${PEERS}`],
  'kv put': [`kontiki kv put config/color blue ${PEERS}`],
  'kv watch': [`kontiki kv watch config/ --prefix ${PEERS}`],
  lock: [`kontiki lock backup ${PEERS} -- ./backup.sh --all`],
  'member list': [`kontiki member list ${PEERS}`],
  'member add': [`kontiki member add n3:host3:6000 ${PEERS}`],
  'member remove': [`kontiki member remove n0 ${PEERS}`],
  'member promote': [`kontiki member promote n3 ${PEERS}`],
  'member resync': [`kontiki member resync n2 ${PEERS}`],
  'member replace': [`kontiki member replace n0 n3:host3:6000 ${PEERS}`],
  'leader transfer': [`kontiki leader transfer n1 ${PEERS}`],
  'storage check': [`kontiki storage check /data/${GROUP}`],
  'storage dump': [`kontiki storage dump /data/${GROUP} --json`],
  'storage recover': [`kontiki storage recover /data/${GROUP} --peers n0:host0:6000`],
  'storage import-sqlite': [
    'kontiki storage import-sqlite app.sqlite -s /data --peers n1:host1:6000',
  ],
  'storage compact': [`kontiki storage compact /data/${GROUP}`],
  'storage move': [`kontiki storage move /data/${GROUP} --peers n1:new-host1:6000`],
  'storage backup': [`kontiki storage backup --online /data/${GROUP} /backup/${GROUP}`],
  'storage restore': [
    `kontiki storage restore /backup/${GROUP} --storage /data --peers n3:host3:6000`,
  ],
  sh: ['kontiki sh group info -peers host0:6000,host1:6000,host2:6000'],
  config: ['kontiki config timeout', 'kontiki config --set --conf server.properties'],
  version: ['kontiki version'],
  status: [`kontiki status ${PEERS}`, `kontiki status --watch ${PEERS}`],
  top: [`kontiki top ${PEERS}`],
  doctor: [`kontiki doctor ${PEERS}`, `kontiki doctor ${PEERS} --storage /data/${GROUP}`],
  bench: [
    `kontiki bench ${PEERS}`,
    `kontiki bench --read --seconds 30 ${PEERS}`,
    `kontiki bench --kv ${PEERS}`,
  ],
  'completion bash': ['eval "$(kontiki completion bash)"'],
  'completion zsh': ['eval "$(kontiki completion zsh)"'],
  'completion fish': ['kontiki completion fish | source'],
  'filestore put': [`kontiki filestore put report.pdf ${PEERS}`],
  'filestore get': [`kontiki filestore get report.pdf copy.pdf --size 100000 ${PEERS}`],
  'filestore read': [`kontiki filestore read report.pdf --size 100000 ${PEERS}`],
  'filestore loadgen': [`kontiki filestore loadgen --numFiles 10 --size 1000000 ${PEERS}`],
  'filestore datastream': [
    'kontiki filestore datastream --numFiles 4 --size 1000000 -r n0:host0:6000:7000',
  ],
  'arithmetic get': [`kontiki arithmetic get --name a ${PEERS}`],
  'arithmetic assign': [`kontiki arithmetic assign --name a --value 1+2 ${PEERS}`],
};

/** The flags that servers and clients share, each group with the flags of its example. */
const SHARED_FLAGS = [
  {
    title: 'TLS',
    isMember: (flag: string) => flag.startsWith('--tls-'),
    flags: '--tls-ca ca.pem --tls-cert own.pem --tls-key own.key',
  },
  {
    title: 'Settings and logging',
    isMember: (flag: string) => ['--conf', '--define', '--log-level'].includes(flag),
    flags: '--conf raft.properties --log-level debug',
  },
];

/** The groups of the flags of a command that talks to a cluster, or none. */
export function flagGroupsOf(command: Command, words: string): HelpGroup[] {
  const flags = command.options.flatMap(({ long }) => long ?? []);
  const example = EXAMPLES[words]?.[0];
  if (example === undefined || !flags.includes('--tls-ca')) return [];
  return SHARED_FLAGS.map(({ title, isMember, flags: more }) => ({
    title,
    names: flags.filter(isMember),
    // Arguments after `--` belong to another program.
    example: example.replace(/(?= -- )|$/, ` ${more}`),
  }));
}

function groupFlags(parent: Command, path: string): void {
  for (const command of parent.commands) {
    const words = `${path} ${command.name()}`.trimStart();
    showInGroups(command, flagGroupsOf(command, words));
    groupFlags(command, words);
  }
}

/**
 * Groups the commands and their flags, and appends the examples. Call it after the last command.
 */
export function addExamples(program: Command): void {
  showInGroups(program, COMMAND_GROUPS);
  groupFlags(program, '');
  showExamples(program, EXAMPLES);
}
