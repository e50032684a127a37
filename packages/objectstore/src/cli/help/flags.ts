/** The groups of flags. */
import type { Command } from 'commander';
import { TLS_FILE_OPTIONS } from 'kontiki/cli';
import type { HelpGroup } from 'kontiki/internal';
import { EXAMPLES, NAME } from './commands.js';

const TLS_FLAGS = TLS_FILE_OPTIONS.map(([, flag]) => flag);
const tlsAs = (name: string): string =>
  `--tls-ca ca.pem --tls-cert ${name}.pem --tls-key ${name}.key`;

const LOG_FLAGS = ['--audit-log', '--audit-webhook', '--access-log', '--log-level'];

const START: readonly HelpGroup[] = [
  {
    title: 'Storage',
    names: ['--dir', '--disk', '--redundancy', '--replicas'],
    example: `${NAME} start --disk /mnt/a --disk /mnt/b --disk /mnt/c --redundancy rs-2-1`,
  },
  {
    title: 'S3',
    names: [
      '--s3-host',
      '--s3-port',
      '--s3-domain',
      '--https-cert',
      '--https-key',
      '--trusted-proxies',
      '--allowed-origins',
    ],
    example: `${NAME} start --s3-host 0.0.0.0 --https-cert s3.pem --https-key s3.key`,
  },
  {
    title: 'Buckets and access',
    names: ['--bucket', '--declare', '--allow-anonymous-writes'],
    example: `${NAME} start --bucket photos,logs --declare store.yaml`,
  },
  {
    title: 'Encryption at rest',
    names: ['--master-key-file', '--auto-encrypt', '--master-key-lost'],
    example: `${NAME} start --master-key-file master.key --auto-encrypt`,
  },
  {
    title: 'Cluster',
    names: [
      '--peers',
      '--join',
      '--address',
      '--port',
      '--bind',
      '--roles',
      '--zone',
      '--leader-zone',
      '--moved',
    ],
    example: `${NAME} start --peers host1:9854,host2:9854,host3:9854 ${tlsAs('node')}`,
  },
  {
    title: 'TLS between the nodes',
    names: [...TLS_FLAGS, '--insecure'],
    example: `${NAME} start --address host4:9854 --join host1:9854 ${tlsAs('node')}`,
  },
  {
    title: 'Web console',
    names: [
      '--console-host',
      '--console-port',
      '--console-allowed-hosts',
      '--console-allow-changes',
      '--console-s3-url',
      '--no-console',
    ],
    example: `${NAME} start --console-port 9001 --console-allow-changes`,
  },
  {
    title: 'Metrics and logs',
    names: ['--metrics-host', '--metrics-port', ...LOG_FLAGS, '--json'],
    example: `${NAME} start --metrics-host 0.0.0.0 --audit-log audit.log`,
  },
  {
    title: "Apache Ozone's clients",
    names: ['--ozone', '--ozone-host', '--ozone-port', '--ozone-grpc-port'],
    example: `${NAME} start --ozone`,
  },
  {
    title: 'Settings',
    names: ['--set', '--conf'],
    example: `${NAME} start --set om.backupIntervalMs=300000`,
  },
];

const SERVER: readonly HelpGroup[] = [
  {
    title: 'Addresses and HTTPS',
    names: [
      '--address',
      '--console-address',
      '--console-allowed-hosts',
      '--certs-dir',
      '--config-dir',
      '--trusted-proxies',
      '--port',
    ],
    example: `${NAME} server /data --address :9443 --certs-dir /etc/certs`,
  },
  {
    title: 'Storage',
    names: ['--disk', '--redundancy', '--set'],
    example: `${NAME} server '/data{1...4}' --redundancy rs-3-1`,
  },
  {
    title: 'Access and encryption',
    names: ['--declare', '--allow-anonymous-writes', '--master-key-file', '--master-key-lost'],
    example: `${NAME} server /data --declare store.yaml --master-key-file master.key`,
  },
  {
    title: 'Logs and output',
    names: [...LOG_FLAGS, '--json', '--quiet', '--anonymous'],
    example: `${NAME} server /data --audit-log /var/log/store/audit.log`,
  },
];

/** The flags of `clientCommand` that say how to reach the store. */
export const CONNECTION = { title: 'Connection', names: ['--node', ...TLS_FLAGS] };

export function flagGroupsOf(command: Command, words: string): readonly HelpGroup[] {
  if (words === 'start') return START;
  if (words === 'server') return SERVER;
  const example = EXAMPLES[words]?.[0];
  const has = (flag: string): boolean => command.options.some(({ long }) => long === flag);
  if (has('--node')) {
    return [{ ...CONNECTION, example: `${example} --node host1:9854 ${tlsAs('admin')}` }];
  }
  const title = 'TLS between the nodes';
  return has('--tls-ca')
    ? [{ title, names: TLS_FLAGS, example: `${example} ${tlsAs('node')}` }]
    : [];
}
