/** Debian's Chromium, driven by playwright-core. */
import { existsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { run } from './tools.mjs';

const executablePath = '/usr/bin/chromium';
/** These flags stop Chromium from contacting update servers and other vendor services. */
const args = ['--disable-background-networking', '--disable-component-update', '--disable-sync', '--no-first-run'];

export async function launchChromium({ chromium }) {
  if (!existsSync(executablePath)) aptInstall('chromium', 'fonts-liberation');
  return chromium.launch({ executablePath, args: [...args, '--no-sandbox'] });
}

/**
 * Installs Debian packages while holding a lock, because suites run concurrently and apt fails if another installation
 * is in progress.
 */
export function aptInstall(...packages) {
  const script = 'apt-get update && apt-get install --yes --no-install-recommends "$@"';
  run('flock', [join(tmpdir(), 'samsa-apt.lock'), 'sh', '-c', script, 'sh', ...packages]);
}
