/** Finds or installs the browser for the tests. */
import { existsSync } from 'node:fs';
import type { Browser } from 'playwright-core';
import { aptInstall } from './install.ts';

/** Debian's headless shell opens a page in a fraction of the time that the full browser needs. */
const HEADLESS_SHELL = '/usr/lib/chromium/chromium-headless-shell';
/** Ubuntu has Chromium only as a snap, but GitHub's runners come with Chrome. */
const CHROME = '/usr/bin/google-chrome';
/** These flags stop Chromium from contacting update servers and other vendor services. */
const args = ['--disable-background-networking', '--disable-component-update', '--disable-sync', '--no-first-run'];

export function findChromium(): string | undefined {
  return [HEADLESS_SHELL, CHROME].find(existsSync);
}

/** Installs Chromium if necessary, and returns the launch options for Playwright or Puppeteer. */
export function chromiumOptions(): { executablePath: string; args: string[] } {
  const executablePath = findChromium() ?? installHeadlessShell();
  // Chromium's sandbox refuses to run as root.
  return { executablePath, args: [...args, '--disable-gpu', ...(process.getuid?.() === 0 ? ['--no-sandbox'] : [])] };
}

function installHeadlessShell(): string {
  try {
    aptInstall('chromium-headless-shell', 'fonts-liberation');
  } catch (cause) {
    throw new Error(`this suite needs a browser: install ${CHROME}, or run it as root on Debian`, { cause });
  }
  return HEADLESS_SHELL;
}

/** Launches Chromium with Playwright. */
export async function launchChromium(): Promise<Browser> {
  const { chromium } = await import('playwright-core');
  return chromium.launch(chromiumOptions());
}
