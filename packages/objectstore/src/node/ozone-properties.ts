import type { Logger } from 'kontiki';
import type { NodeOptions } from './options.js';

export function applyOzoneProperties(options: NodeOptions, _logger: Logger): NodeOptions {
  return options;
}
