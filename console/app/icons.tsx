/** 16-pixel icons. They are hidden from screen readers because their buttons are labelled. */
import type { ReactNode } from 'react';

function icon(drawing: ReactNode) {
  return (
    <svg
      width="16"
      height="16"
      viewBox="0 0 16 16"
      fill="none"
      stroke="currentColor"
      strokeWidth="1.5"
      strokeLinecap="round"
      strokeLinejoin="round"
      aria-hidden="true"
    >
      {drawing}
    </svg>
  );
}

export const plusIcon = icon(<path d="M8 3v10M3 8h10" />);
export const searchIcon = icon(<path d="M7 12A5 5 0 1 0 7 2a5 5 0 0 0 0 10ZM10.6 10.6 14 14" />);
export const helpIcon = icon(
  <path d="M8 14.5a6.5 6.5 0 1 0 0-13 6.5 6.5 0 0 0 0 13ZM6.2 6.3A1.8 1.8 0 1 1 8 8.1v.7M8 11.3v.1" />,
);
export const okIcon = icon(<path d="m3 8.5 3.5 3.5L13 4.5" />);
export const warningIcon = icon(<path d="M8 2 1.5 13.5h13L8 2ZM8 6.5v3M8 11.5v.1" />);
export const editIcon = icon(<path d="m3 13 .6-3L10.5 3l2.5 2.5L6 12.4ZM9 4.5 11.5 7" />);
export const upIcon = icon(<path d="m4 10 4-4 4 4" />);
export const downIcon = icon(<path d="m4 6 4 4 4-4" />);
export const closeIcon = icon(<path d="m4 4 8 8M12 4l-8 8" />);
export const copyIcon = icon(<path d="M5.5 5.5h8v8h-8zM10.5 5.5v-3h-8v8h3" />);
export const lightIcon = icon(
  <path d="M8 11a3 3 0 1 0 0-6 3 3 0 0 0 0 6ZM8 1v1M8 14v1M1 8h1M14 8h1M3 3l.7.7M12.3 12.3l.7.7M13 3l-.7.7M3.7 12.3 3 13" />,
);
export const darkIcon = icon(<path d="M13.5 9.5A6 6 0 0 1 6.5 2.5a6 6 0 1 0 7 7Z" />);

/** The Samsa logo, a beetle. */
export const logo = (
  <svg
    width="22"
    height="22"
    viewBox="0 0 24 24"
    fill="none"
    stroke="currentColor"
    strokeWidth="1.6"
    strokeLinecap="round"
    aria-hidden="true"
  >
    <ellipse cx="12" cy="14" rx="5" ry="7" fill="currentColor" fillOpacity=".18" />
    <path d="M12 7.5V21M9 8a3 3 0 0 1 6 0M10 5 8.5 2.5M14 5l1.5-2.5M7.2 11.5 3.5 9.5M7 15H3M7.6 18.2 4.5 21M16.8 11.5l3.7-2M17 15h4M16.4 18.2l3.1 2.8" />
  </svg>
);
