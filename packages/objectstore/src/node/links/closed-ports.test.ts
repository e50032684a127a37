import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { NULL_LOGGER } from 'kontiki';
import { finding } from '../../model/findings.js';
import { watchClosedPorts } from './closed-ports.js';

test('scrapes check the ports every 30 seconds, and a failed check keeps the result', async () => {
  const closed = (peer: string) => [
    finding('PortsUnreachable', { node: 'a:1', peer, ports: [5] }, '', ''),
  ];
  const results = [closed('b:1'), new Error('failed'), closed('c:1'), []];
  const check = async () => {
    const result = results.shift() ?? [];
    if (result instanceof Error) throw result;
    return result;
  };
  let nowMs = 0;
  const logged: string[] = [];
  const logger = { ...NULL_LOGGER, log: (level: string) => void logged.push(level) };
  const read = watchClosedPorts(check, { nowMs: () => nowMs }, logger);
  const seen = [];
  for (; nowMs < 120_000; nowMs += 15_000) {
    seen.push([...read()].join());
    await nextTurn();
  }
  assert.deepEqual(seen, ['', 'b:1', 'b:1', 'b:1', 'b:1', 'c:1', 'c:1', '']);
  assert.deepEqual(logged, ['warn']);
});
