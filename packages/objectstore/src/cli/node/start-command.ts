import { existsSync } from 'node:fs';
import type { Command } from 'commander';
import { addTlsOptions, integer, list, pairs, port, repeated } from '../arguments.js';
import { repeatedDisks } from './drive-paths.js';
import { addLogFlags } from './log-flags.js';
import { addServerCommand } from './server-command.js';
import type { StartFlags } from './start-options.js';

const DEFAULT_DIRECTORY = 'objectstore-data';

const OZONE_HOST_HELP = "the interface for Ozone's clients (default: that of the cluster ports)";

export function addStartCommand(program: Command): void {
  const command = program
    .command('start')
    .description('run a node; without options, a durable store on this machine')
    .option(
      '--dir <directory>',
      `where the node keeps its metadata (default: on the disks, or ./${DEFAULT_DIRECTORY})`,
    )
    .option(
      '--disk <directory>',
      'a directory for blocks, one for each disk; repeatable',
      repeatedDisks,
    )
    .option('--zone <name>', 'the rack or site of the node; data is spread over zones')
    .option('--leader-zone <name>', 'the zone whose nodes lead whenever they can')
    .option('--bucket <names>', 'create these buckets if they are missing', list)
    .option('--declare <file>', 'create or update the keys, buckets and webhooks of this file')
    .option('--master-key-file <file>', 'the keys for encryption at rest, the current one first')
    .option('--master-key-lost', 'start without the master key, and without what it protects')
    .option('--auto-encrypt', "encrypt all that is written through this node's S3 and console")
    .option('--trusted-proxies <networks>', 'believe X-Forwarded-For and -Proto from these', list)
    .option('--allowed-origins <origins>', 'CORS for the buckets without rules; * is any', list)
    .option('--allow-anonymous-writes', 'let policies and ACLs allow writes without credentials')
    .option('--s3-host <host>', 'the interface for S3 (default: 127.0.0.1)')
    .option('--s3-port <port>', 'the port for S3 (default: 9878)', port)
    .option('--s3-domain <domains>', 'domains below which host names are buckets', list)
    .option('--https-cert <file>', 'serve S3 and the console over HTTPS with this PEM chain')
    .option('--https-key <file>', 'the key of --https-cert')
    .option('--ozone', "serve Apache Ozone's clients, without authentication")
    .option('--ozone-host <host>', OZONE_HOST_HELP)
    .option('--ozone-port <port>', 'the port for Hadoop RPC (default: 9862)', port)
    .option('--ozone-grpc-port <port>', 'the port for gRPC (default: 8981)', port)
    .option('--peers <addresses>', 'form a cluster of these nodes, this one included', list)
    .option('--join <addresses>', 'join the running cluster of any of these nodes', list)
    .option('--address <host:port>', "this node's address (default: 127.0.0.1:9854)")
    .option('--port <port>', 'the first of six cluster ports (default: 9854)', integer(1, 65_529))
    .option('--moved <old=new,...>', 'the old and new addresses of nodes that have moved', list)
    .option('--bind <host>', "the interface for the cluster ports (default: the address's host)")
    .option('--roles <roles>', 'some of om, scm, datanode and s3 (default: all)', list)
    .option(
      '--replicas <count>',
      'raise the replica count to this (default: 3 with three nodes)',
      integer(1, 3),
    )
    .option('--redundancy <policy>', 'rs-K-M or mirror-N, if the store has no policy yet')
    .option('--insecure', 'let ports without authentication listen beyond loopback')
    .option('--metrics-host <host>', 'the interface for /metrics and /readyz (default: 127.0.0.1)')
    .option('--metrics-port <port>', 'the port for those (default: --port + 6)', port)
    .option('--console-host <host>', 'the interface for the web console (default: 127.0.0.1)')
    .option('--console-port <port>', 'the port for the console (default: --port + 7)', port)
    .option('--console-allowed-hosts <names>', 'host names that browsers use for the console', list)
    .option('--console-allow-changes', 'let the console decommission and remove nodes')
    .option('--console-s3-url <url>', "the S3 endpoint in share links (default: this node's)")
    .option('--no-console', 'serve no web console')
    .option('--conf <file>', 'read an ozone-site.xml or a properties file; repeatable', repeated)
    .option('--set <name=value>', 'a setting such as scm.containerBytes, or a key of --conf', pairs)
    .option('--json', 'print one line of JSON when the node is ready')
    .action(async (flags: StartFlags) => {
      const { runNode } = await import('./run-node.js');
      // A node that has begun in the default directory stays there.
      const hasOnlyDisks = flags.disk !== undefined && !existsSync(DEFAULT_DIRECTORY);
      await runNode(flags, hasOnlyDisks ? undefined : DEFAULT_DIRECTORY);
    });
  addLogFlags(command);
  addTlsOptions(command);
  addServerCommand(program, integer(1, 65_529));
}
