import { writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { connect, type RaftClient } from 'kontiki';
import store, { KEY_COUNT } from '../machines/typed.js';
import type { BenchOptions } from '../options.js';
import type { Report } from '../report.js';
import { type PreparedWorkload, runWorkload, type Workload } from '../run.js';
import { writesWorkload } from './writes.js';

const decoder = new TextDecoder();
const parse = (bytes: Uint8Array | undefined): unknown => JSON.parse(decoder.decode(bytes));

function workloadOf(name: string, prepare: Workload['prepare']): Workload {
  return {
    name,
    stateMachine: fileURLToPath(new URL(`../machines/${name}.js`, import.meta.url)),
    properties: {},
    prepare,
    unit: (perSecond) => `${Math.round(perSecond)} writes/s`,
  };
}

/** Checks that every server has counted all writes. */
function checkOf(
  client: RaftClient,
  query: Uint8Array | string,
  decode: (reply: Uint8Array | undefined) => unknown,
): PreparedWorkload['check'] {
  return async ({ peers }, total) => {
    for (const { id } of peers) {
      const count = decode((await client.io().sendStaleRead(query, 0, id)).message);
      if (count !== total) throw new Error(`${id} has ${count} of ${total} writes`);
    }
  };
}

function rawJsonWorkload(value: string): Workload {
  return workloadOf('raw-json', (client) => ({
    send: async (number) => {
      const message = Buffer.from(JSON.stringify({ key: number % KEY_COUNT, value }));
      parse((await client.async().send(message)).message);
    },
    check: checkOf(client, '', parse),
  }));
}

export function typedWorkload(value: string, name: 'typed' | 'sqlite' = 'typed'): Workload {
  // Both definitions have the same calls.
  return workloadOf(name, async (client) => {
    const typed = await connect(store, client);
    return {
      send: async (number) => void (await typed.put({ key: number % KEY_COUNT, value })),
      check: checkOf(client, store.encode('writes'), store.decode),
    };
  });
}

/** The write rate of the typed API, as a share of the raw API's in the same run. */
export async function runTyped(options: BenchOptions): Promise<void> {
  const value = 'x'.repeat(options.sizeBytes);
  const bytes = await runWorkload(writesWorkload(options), options);
  const raw = await runWorkload(rawJsonWorkload(value), options);
  const typed = await runWorkload(typedWorkload(value), options);
  const rows: readonly (readonly [string, Report])[] = [
    ['raw API, bytes that are only summed', bytes],
    ['raw API, JSON into a Map', raw],
    ['typed API, the same program', typed],
  ];
  for (const [title, report] of rows) {
    const rate = Math.round(report.perSecond).toLocaleString('en-US');
    const cpu = Math.round(report.serverCpuMicrosPerRequest + report.clientCpuMicrosPerRequest);
    console.log(`${title.padEnd(37)}${rate.padStart(8)} writes/s, ${cpu} µs of CPU per write`);
  }
  const share = (base: Report) => `${Math.round((100 * typed.perSecond) / base.perSecond)} %`;
  console.log(`typed / raw: ${share(raw)} of the same program, ${share(bytes)} of plain bytes`);
  if (options.json === undefined) return;
  writeFileSync(options.json, `${JSON.stringify({ bytes, raw, typed }, null, 2)}\n`);
}
