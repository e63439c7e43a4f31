import { type ReactNode, useEffect, useRef } from 'react';

interface PageTitleProps {
  /** Used as the document title. */
  readonly title: string;
  readonly children?: ReactNode;
}

/**
 * The page heading. It receives the focus, so that screen readers and keyboard navigation start at the top of the new
 * page.
 */
export function PageTitle({ title, children = title }: PageTitleProps) {
  const heading = useRef<HTMLHeadingElement>(null);
  useEffect(() => {
    document.title = `${title} · Samsa`;
    heading.current?.focus({ preventScroll: true });
  }, [title]);
  return (
    <h1 ref={heading} tabIndex={-1}>
      {children}
    </h1>
  );
}
