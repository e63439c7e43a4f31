export const suites: Readonly<Record<string, { readonly tier?: string; readonly short?: string }>>;
