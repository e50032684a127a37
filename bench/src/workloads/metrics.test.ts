import assert from 'node:assert/strict';
import { test } from 'node:test';
import { totalsOf } from './metrics.js';

test('counts the updates in a scrape, except for byte and time counters', () => {
  const scrape = `# HELP a_seconds A
# TYPE a_seconds histogram
a_seconds_bucket{group="g",le="+Inf"} 3
a_seconds_sum{group="g"} 0.5
a_seconds_count{group="g"} 3
# TYPE b_total counter
b_total{peer="n1"} 4
b_total{peer="n2"} 5
# TYPE b_bytes_total counter
b_bytes_total 1000
# TYPE c gauge
c 7
# TYPE kontiki_process_cpu_time_seconds_total counter
kontiki_process_cpu_time_seconds_total 1.5
`;
  assert.deepEqual(totalsOf(scrape), { timers: 3, counters: 9, cpuSeconds: 1.5 });
});
