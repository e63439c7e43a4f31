/** Keyboard shortcuts that work on every page, regardless of focus. */

/** Elements that handle the arrow keys themselves. */
const USES_ARROWS = 'input:not([type=search], [type=checkbox]), textarea, select, pre';

export function onPageKey(event: KeyboardEvent): void {
  const { key, target, ctrlKey, altKey, metaKey } = event;
  const hasDialog = document.querySelector('[role=dialog]') !== null;
  if (!(target instanceof Element) || hasDialog || ctrlKey || altKey || metaKey) return;
  if (key === '/' && !target.matches('input, textarea, select')) {
    event.preventDefault();
    document.querySelector<HTMLInputElement>('main input[type=search]')?.focus();
  } else if ((key === 'ArrowDown' || key === 'ArrowUp') && !target.matches(USES_ARROWS)) {
    if (goToRow(target, key === 'ArrowDown' ? 1 : -1)) event.preventDefault();
  }
}

/** Opens the table's only row. If there are several rows, opens the one whose name matches `name` exactly. */
export function openOnlyMatch(name?: string): void {
  const links = rowLinks();
  (links.length === 1 ? links[0] : links.find(({ textContent }) => textContent === name))?.click();
}

function rowLinks(): HTMLElement[] {
  return [...document.querySelectorAll<HTMLElement>('main .row-link')];
}

/** Moves the focus to the next or previous table row. Returns false if there is no such row. */
function goToRow(focused: Element, step: 1 | -1): boolean {
  const links = rowLinks();
  const selected = document.querySelector('main tr.selected');
  const row = focused.closest('tbody tr') ?? selected;
  const next = links[links.findIndex((link) => link.closest('tr') === row) + step];
  next?.focus();
  // If the details panel is open, show the newly focused message in it.
  if (selected !== null) next?.click();
  return next !== undefined;
}
