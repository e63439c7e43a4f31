/**
 * Applies the `--port` and `--http-port` options. They change only the port; the listener keeps its host and security
 * protocol.
 */
import { ConfigError } from '../../../common/config/config-error.ts';
import { defaultText } from '../../../common/config/settings.ts';
import { splitList } from '../../../common/config/value.ts';

const PORT = /:\d+\/?$/;

const nameOf = (listener: string): string => listener.split('://')[0]!.toUpperCase();
const portOf = (listener: string): string | undefined => PORT.exec(listener)?.[0];

/**
 * Sets the port of the first client listener. The advertised port is updated too, unless it already differed from the
 * listener's port.
 */
export function setClientPort(given: Map<string, string>, port: number): void {
  const list = (key: 'listeners' | 'advertised.listeners' | 'controller.listener.names'): string[] =>
    splitList(given.get(key) ?? defaultText(key) ?? '');
  const controllerNames = list('controller.listener.names').map(nameOf);
  const listeners = list('listeners');
  const first = listeners.find((listener) => !controllerNames.includes(nameOf(listener)));
  if (first === undefined) {
    throw new ConfigError(`--port needs a client listener, but listeners=${listeners.join()} has none.`);
  }
  const changed = (listener: string): string =>
    nameOf(listener) === nameOf(first) && portOf(listener) === portOf(first)
      ? listener.replace(PORT, `:${port}`)
      : listener;
  given.set('listeners', listeners.map(changed).join());
  if (given.has('advertised.listeners')) {
    given.set('advertised.listeners', list('advertised.listeners').map(changed).join());
  }
}

/** Sets the port of the first HTTP listener. If there is none, enables HTTP on localhost. */
export function setHttpPort(given: Map<string, string>, port: number): void {
  const [first = 'http://localhost:0', ...others] = splitList(given.get('http.listeners') ?? '');
  given.set('http.listeners', [first.replace(PORT, `:${port}`), ...others].join());
}
