import { ActionIcon, Button, createTheme, Modal, NativeSelect, Textarea, TextInput } from '@mantine/core';

/** The theme for the UI components. Colours and sizes are defined in tokens.css. */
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
    // Disable scroll locking, because it injects a `<style>` element, which the Content-Security-Policy does not allow.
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
