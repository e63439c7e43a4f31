/** `/config` and `/mode`, for a context or a subject. */
import { unsupported } from '../../schema-registry/errors.ts';
import type { JsonObject } from '../../schema-registry/json-objects.ts';
import {
  configOf,
  deleteConfig,
  deleteMode,
  modeOf,
  updateConfig,
  updateMode,
} from '../../schema-registry/settings.ts';
import type { Routes } from './call.ts';

export function settingRoutes(routes: Routes): void {
  for (const path of ['', '/:subject']) {
    routes.add(`GET /config${path}`, async (call) =>
      configOf(await call.read(), call.scope, path === '' || call.flag('defaultToGlobal')),
    );
    routes.add(`PUT /config${path}`, (call) => call.change((state) => updateConfig(state, call.scope, call.body)));
    routes.add(`DELETE /config${path}`, (call) => call.change((state) => deleteConfig(state, call.scope)));
    routes.add(`GET /mode${path}`, async (call) => ({
      mode: modeOf(await call.read(), call.scope, path === '' || call.flag('defaultToGlobal')),
    }));
    routes.add(`PUT /mode${path}`, async (call) => ({
      mode: await call.change((state) => updateMode(state, call.scope, modeIn(call.body), call.flag('force'))),
    }));
    routes.add(`DELETE /mode${path}`, async (call) => ({
      mode: await call.change((state) => deleteMode(state, call.scope, call.flag('recursive'))),
    }));
  }
}

/** A body without `mode` deletes the mode, so reject unknown fields, which may be typos. */
function modeIn({ mode, ...others }: JsonObject): unknown {
  const [other] = Object.keys(others);
  if (other !== undefined) throw unsupported(`The setting ${other}`);
  return mode;
}
