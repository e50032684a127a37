/** The object store's generated reference. */
import { COMMAND_MODULES, commandsPage } from './commands-page.mjs';
import { FINDING_MODULES, findingsPage } from './findings-page.mjs';
import { jsonPage, jsonShapesOf } from './json-page.mjs';
import { metricModulesOf, metricsPage } from './metrics-page.mjs';
import { SETTINGS_MODULES, settingsPage } from './settings-page.mjs';
import { loadModules } from './sources.mjs';

/** The text of each page, by its path. */
export async function storePages(root) {
  const modules = await loadModules(root, [
    ...COMMAND_MODULES,
    ...FINDING_MODULES,
    ...SETTINGS_MODULES,
    ...metricModulesOf(root),
  ]);
  const shapes = await jsonShapesOf(root);
  return new Map([
    ['docs/objectstore/commands.md', commandsPage(modules, shapes.outputs)],
    ['docs/objectstore/findings.md', findingsPage(modules)],
    ['docs/objectstore/json.md', jsonPage(shapes)],
    ['docs/objectstore/metrics.md', metricsPage(modules)],
    ['docs/objectstore/settings.md', settingsPage(root, modules)],
  ]);
}
