import { useState } from 'react';

/** Holds the texts of a form. `field` returns the props that bind an input to one of them. */
export function useDraft<Draft extends Record<keyof Draft, string>>(initial: Draft) {
  const [draft, setDraft] = useState(initial);
  const field = (name: keyof Draft) => ({
    value: draft[name],
    onChange: ({ currentTarget }: { readonly currentTarget: { readonly value: string } }) =>
      setDraft({ ...draft, [name]: currentTarget.value }),
  });
  return { draft, field };
}
