import { ActionIcon, Button, createTheme, Modal, NativeSelect, Textarea, TextInput } from '@mantine/core';

/** Colours and sizes are in tokens.css. */
export const theme = createTheme({
  primaryColor: 'teal',
  fontFamily: 'var(--sans)',
  fontFamilyMonospace: 'var(--mono)',
  defaultRadius: 'sm',
  components: {
    Button: Button.extend({ defaultProps: { size: 'sm' } }),
    ActionIcon: ActionIcon.extend({ defaultProps: { variant: 'subtle', color: 'gray' } }),
    TextInput: TextInput.extend({ defaultProps: { size: 'sm', autoComplete: 'off', spellCheck: false } }),
    Textarea: Textarea.extend({ defaultProps: { size: 'sm', autoComplete: 'off', spellCheck: false } }),
    NativeSelect: NativeSelect.extend({ defaultProps: { size: 'sm' } }),
    // Scroll locking needs a style element, which the Content-Security-Policy does not allow.
    Modal: Modal.extend({
      defaultProps: {
        lockScroll: false,
        closeButtonProps: { 'aria-label': 'Close' },
        overlayProps: { backgroundOpacity: 0.35 },
        transitionProps: { duration: 120 },
      },
    }),
  },
});
