/** `s3`: one node beside MinIO, and three beside SeaweedFS and Garage. */
import { withKontiki } from './kontiki-cluster.js';
import type { Failures } from './markdown.js';
import type { StoreOptions } from './options.js';
import { s3RowsOf } from './s3-rows.js';
import { withGarage, withMinio, withSeaweedFs } from './s3-servers.js';
import { runS3Table, type S3Table, type System } from './s3-table.js';

const KONTIKI: System = {
  id: 'kontiki',
  name: 'Kontiki',
  start: (one, use) => withKontiki(one, { hasMasterKey: true }, use),
};

const TABLES: readonly Omit<S3Table, 'rows'>[] = [
  {
    name: 'S3 on one node',
    heading: 'One node, beside MinIO with one drive. Both fsync. The SDK has 8 requests in flight.',
    systems: [KONTIKI, { id: 'minio', name: 'MinIO', start: withMinio }],
    copies: 1,
  },
  {
    name: 'S3 on three nodes',
    heading:
      'Three nodes with three copies. Kontiki fsyncs; the others, at their defaults, do not.',
    systems: [
      KONTIKI,
      { id: 'seaweedfs', name: 'SeaweedFS', start: withSeaweedFs },
      { id: 'garage', name: 'Garage', start: withGarage },
    ],
    copies: 3,
  },
];

export async function runS3(given: StoreOptions, failures: Failures): Promise<void> {
  for (const table of TABLES.filter(({ copies }) => given.nodes.includes(copies))) {
    const options = { ...given, replicas: table.copies, datanodes: table.copies };
    const rows = s3RowsOf(options).filter(({ nodes }) => nodes.includes(table.copies));
    await runS3Table({ ...table, rows }, options, failures);
  }
}
