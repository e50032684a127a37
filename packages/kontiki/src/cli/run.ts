import './early-signals.js';

/** The entry script of a `kontiki` process. Most of its start-up time is module loading. */
const { main } = await import('./main.js');
await main(process.argv.slice(2));
