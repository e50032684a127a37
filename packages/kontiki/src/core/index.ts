export { Campaigns } from './campaigns.js';
export { createEngine } from './engine.js';
export type { RaftEngine } from './types.js';
