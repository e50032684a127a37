/** One import from MinIO, with all that it prints. */
import { CliError } from 'kontiki/cli';
import type { Cluster } from '../../client/cluster-client.js';
import { checkSpace, Importer, type ImportOptions } from '../../minio/importer.js';
import { type Inventory, type InventoryOptions, takeInventory } from '../../minio/inventory.js';
import type { Remark } from '../../minio/report.js';
import type { Amounts } from '../../minio/survey.js';
import { type VerifyOptions, verifyImport } from '../../minio/verify/verify.js';
import { NULL_VERSION } from '../../model/namespace.js';
import { counted, sizeText } from '../../model/text.js';
import type { JsonOutputs } from '../json-outputs.js';
import { ProgressLine, printJson, printLine, printWarning } from '../output.js';
import { proxyProblem } from './access-checks.js';
import { readingOptions } from './reading-options.js';

/** With `log`, everything goes to standard error, because standard output is the node's. */
export type Style = 'text' | 'json' | 'log';

function sumOf(all: readonly Readonly<Amounts>[]): Amounts {
  const total = (name: keyof Amounts): number => all.reduce((sum, one) => sum + one[name], 0);
  return { objects: total('objects'), markers: total('markers'), bytes: total('bytes') };
}

function amountsText({ objects, markers, bytes }: Amounts): string {
  const versions = `${counted(objects, 'object version')} of ${sizeText(bytes)}`;
  return `${versions}, ${counted(markers, 'delete marker')}`;
}

export class ImportRun implements Disposable {
  readonly #style: Style;
  readonly #progress = new ProgressLine();
  #leftOut = 0;

  constructor(style: Style) {
    this.#style = style;
  }

  async survey(
    drives: readonly string[],
    signal: AbortSignal,
    more: Pick<InventoryOptions, 'onConfiguration' | 'only'> = {},
  ): Promise<Inventory> {
    let keys = 0;
    const inventory = await takeInventory(drives, {
      ...readingOptions((remark) => this.#report(remark), signal),
      ...more,
      onKey: () => this.#progress.show(`reading MinIO's metadata: ${counted(++keys, 'key')}`),
    });
    const text = proxyProblem(inventory);
    if (text !== undefined) this.#report({ kind: 'note', subject: '--trusted-proxies', text });
    const { source, buckets, identities } = inventory;
    const counts = {
      users: identities.users.length,
      groups: identities.groups.length,
      policies: identities.policies.size,
      serviceAccounts: identities.accounts.length,
      webhooks: identities.webhooks.length,
    };
    const rows = buckets.map(({ name, objects, markers, bytes }) => ({
      name,
      objects,
      markers,
      bytes,
    }));
    this.#print({ found: { drives: source.description, buckets: rows, ...counts } }, [
      `Found ${counted(buckets.length, 'bucket')} on ${source.description}:`,
      ...buckets.map((bucket) => `  ${bucket.name}: ${amountsText(bucket)}`),
      `Users: ${counts.users}, groups: ${counts.groups}, policies: ${counts.policies}, ` +
        `service accounts: ${counts.serviceAccounts}, webhooks: ${counts.webhooks}.`,
      `The objects take ${sizeText(sumOf(buckets).bytes)}, before the store's redundancy.`,
    ]);
    return inventory;
  }

  /** `checkpoint` may throw to keep the import from going on with what was left out so far. */
  async bring(
    cluster: Cluster,
    inventory: Inventory,
    options: Omit<ImportOptions, 'report'>,
    checkpoint: () => void = () => undefined,
  ): Promise<void> {
    const report = (remark: Remark): void => this.#report(remark);
    const importer = new Importer(cluster, inventory, { ...options, report });
    const space = await importer.prepare();
    const { neededBytes, freeBytes } = space;
    this.#print({ space }, [
      `The import needs ${sizeText(neededBytes)}, and the store has ${sizeText(freeBytes)} free.`,
    ]);
    checkSpace(space);
    checkpoint();
    const all = sumOf(importer.buckets);
    const done = sumOf([]);
    const ofAll = `of ${all.objects} object versions`;
    await importer.copy(({ objects = 0, markers = 0, bytes = 0 }) => {
      done.objects += objects;
      done.markers += markers;
      done.bytes += bytes;
      const size = `${sizeText(done.bytes)} of ${sizeText(all.bytes)}`;
      this.#progress.show(`importing: ${done.objects} ${ofAll}, ${size}`);
    });
    checkpoint();
    await importer.importIdentities();
    checkpoint();
    await importer.publish();
    const buckets = importer.buckets.length;
    this.#print({ imported: { buckets, ...done, leftOut: this.#leftOut } }, [
      `Imported ${counted(buckets, 'bucket')}: ${amountsText(done)}.`,
    ]);
  }

  /** Throws unless the store has all objects of the drives, or has superseded them. */
  async verify(
    cluster: Cluster,
    drives: readonly string[],
    options: Pick<VerifyOptions, 'signal' | 'only' | 'isRepair' | 'restore'>,
  ): Promise<void> {
    const counts = { equal: 0, repaired: 0, superseded: 0, failed: 0 };
    let all = 0;
    const buckets = await verifyImport(cluster, drives, {
      ...readingOptions((remark) => this.#report(remark), options.signal),
      ...options,
      onOutcome: (outcome) => {
        counts[outcome]++;
        this.#progress.show(`comparing: ${counted(++all, 'version')}`);
      },
    });
    const { equal, repaired, superseded, failed } = counts;
    const leftOut = this.#leftOut;
    const scope = options.only === undefined ? "MinIO's buckets" : buckets.join(', ');
    this.#print({ verified: { buckets, ...counts, leftOut } }, [
      `Compared ${counted(all, 'version')} in ${counted(buckets.length, 'bucket')}: ` +
        `${equal} equal, ${repaired} repaired, ` +
        `${superseded} deleted or replaced since, ${failed} failed.`,
      ...(leftOut === 0 ? [`The objects of ${scope} are verified.`] : []),
    ]);
    if (leftOut === 0) return;
    const next = 'Keep its files, and see the lines that begin with "left out"';
    throw new CliError(`${counted(leftOut, 'item')} of MinIO's cannot be verified. ${next}`);
  }

  /** Throws if anything was left out. */
  checkWhole(next = 'See the lines that begin with "left out"'): void {
    if (this.#leftOut === 0) return;
    throw new CliError(`${counted(this.#leftOut, 'item')} of MinIO's cannot be imported. ${next}`);
  }

  [Symbol.dispose](): void {
    this.#progress.end();
  }

  #report(remark: Remark): void {
    const { kind, subject, versionId = NULL_VERSION, text } = remark;
    if (kind === 'left-out') this.#leftOut++;
    this.#progress.end();
    if (this.#style === 'json') printJson<'import-minio'>(remark);
    const version = versionId === NULL_VERSION ? '' : ` (version ${versionId})`;
    printWarning(`${kind.replace('-', ' ')}: ${subject}${version}: ${text}`);
  }

  #print(value: JsonOutputs['import-minio'], lines: readonly string[]): void {
    this.#progress.end();
    if (this.#style === 'json') printJson<'import-minio'>(value);
    else for (const line of lines) (this.#style === 'log' ? printWarning : printLine)(line);
  }
}
