/** Times `startObjectStore` in a new process, twice, as a test suite would call it. */
const started = performance.now();
const { startObjectStore } = await import('kontiki-objectstore');
const first = await startObjectStore({ buckets: ['test'] });
const firstMs = performance.now() - started;
await first.close();
const again = performance.now();
const second = await startObjectStore({ buckets: ['test'] });
const secondMs = performance.now() - again;
await second.close();
console.log(JSON.stringify({ firstMs, secondMs }));

export {};
