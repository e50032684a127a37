import { testEngine } from './conformance.test-support.js';
import { levelEngine } from './level/level-engine.js';
import { simulatedEngine } from './simulated-engine.test-support.js';

testEngine('LevelDB', levelEngine);
testEngine('simulated', simulatedEngine({ compactionBytes: 500 }));
