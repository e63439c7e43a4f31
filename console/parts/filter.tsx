import { TextInput } from '@mantine/core';
import { searchIcon } from '../app/icons.tsx';
import { openOnlyMatch } from '../app/keyboard.ts';
import { adjust, usePlace } from '../app/navigation.ts';

interface FilterProps {
  readonly label: string;
}

export function useFilter(): (name: string) => boolean {
  const filter = (usePlace().query.get('filter') ?? '').toLowerCase();
  return (name) => name.toLowerCase().includes(filter);
}

/** A filter input whose value is stored in the URL, so that it is restored when the user navigates back. */
export function Filter({ label }: FilterProps) {
  return (
    <TextInput
      className="filter"
      type="search"
      aria-label={label}
      placeholder={label}
      leftSection={searchIcon}
      value={usePlace().query.get('filter') ?? ''}
      onKeyDown={({ key, currentTarget }) => key === 'Enter' && openOnlyMatch(currentTarget.value)}
      onChange={(event) => adjust({ filter: event.currentTarget.value })}
    />
  );
}
