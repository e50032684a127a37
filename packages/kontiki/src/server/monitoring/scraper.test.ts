import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MetricRegistries } from '../../metrics/metric-registries.js';
import { prometheusText } from '../../metrics/prometheus.js';
import { Scraper } from './scraper.js';

/** Registries whose gauges each advance a fake clock by `costMs`. */
function slowMetrics(groups: number, costMs: number) {
  const metrics = new MetricRegistries();
  let nowMs = 0;
  let reads = 0;
  for (let i = 0; i < groups; i++) {
    const info = { prefix: `g${i}`, application: 'a', component: 'b', description: '' };
    metrics.acquire(info, { group: `g${i}` }).gauge('slow', () => {
      nowMs += costMs;
      reads++;
      return i;
    });
  }
  const clock = { nowMs: () => nowMs, wallTimeMs: () => nowMs };
  return { metrics, clock, reads: () => reads };
}

test('a scrape of many groups yields to other work', async () => {
  const { metrics, clock, reads } = slowMetrics(100, 1);
  const scrape = new Scraper(metrics, clock).scrape();
  let isDone = false;
  void scrape.then(() => {
    isDone = true;
  });
  let last = reads();
  while (!isDone) {
    await new Promise((resolve) => setImmediate(resolve));
    assert.ok(reads() - last <= 10, `${reads() - last} ms at a stretch`);
    last = reads();
  }
  assert.equal(String(await scrape), prometheusText(metrics.list()));
});

test('concurrent scrapes share one result', async () => {
  const { metrics, clock, reads } = slowMetrics(10, 1);
  const scraper = new Scraper(metrics, clock);
  const [first, second] = await Promise.all([scraper.scrape(), scraper.scrape()]);
  assert.equal(first, second);
  assert.equal(reads(), 10);
  await scraper.scrape();
  assert.equal(reads(), 20);
});
